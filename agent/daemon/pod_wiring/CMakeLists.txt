# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_runner
  SOURCES runner.c server_pods.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config agent_pod agent_server
  LINK_PRIVATE agent_cgroups agent_instance agent_csi agent_probe agent_check agent_eviction agent_devices agent_pod_io agent_volume_manager rt_selinux)
