# SPDX-License-Identifier: Apache-2.0
add_subdirectory(leftovers)
add_subdirectory(pod_wiring)

oarsman_component(agent_daemon
  SOURCES daemon.c machine.c cluster.c certificates.c k3s.c pod.c network.c pod_cidrs.c storage.c resources.c sources.c
          node.c cloud_addresses.c server.c metrics.c memory.c shutdown.c halt.c connection.c foreign_policy.c sleep_metrics.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config
  LINK_PRIVATE agent_api_servers agent_csi agent_events agent_health agent_cgroups agent_image_gc agent_instance agent_logind agent_machine agent_runtime agent_node agent_pki agent_eviction agent_pod_io agent_runner agent_refs agent_proxy agent_routes agent_server agent_static k8s_client agent_volume
               rt_network rt_sandbox rt_selinux agent_policy agent_pinning agent_leftovers agent_pods_api base_http base_state_file agent_connection agent_foreign_policy)
