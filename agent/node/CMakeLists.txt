# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_node
  SOURCES addresses.c facts.c image_collector.c labels.c lease.c memory.c node.c oom_watcher.c publish.c registration.c
          resources.c status.c version.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io k8s_types k8s_client agent_config agent_devices rt_contract
  LINK_PRIVATE agent_events m)
