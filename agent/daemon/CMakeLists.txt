# SPDX-License-Identifier: Apache-2.0
add_subdirectory(leftovers)
add_subdirectory(pod_wiring)

oarsman_component(agent_daemon
  SOURCES daemon.c machine.c cluster.c certificates.c k3s.c pod.c network.c pod_cidrs.c storage.c resources.c sources.c
          node.c cloud_addresses.c server.c metrics.c memory.c shutdown.c halt.c connection.c foreign_policy.c sleep_metrics.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config
  LINK_PRIVATE agent_api_servers agent_csi agent_events agent_health agent_cgroups agent_image_gc agent_instance agent_logind agent_machine_info agent_runtime agent_node_status agent_pki agent_eviction agent_io agent_pod_wiring agent_refs network_services network_routes agent_kubelet_api agent_static k8s_client agent_volume
               network rt_sandbox rt_selinux_labels network_policy agent_pinning agent_leftovers agent_pods_api base_http base_state_file network_connection network_foreign_policy)
