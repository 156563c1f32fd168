# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_pod_wiring
  SOURCES runner.c server_pods.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config agent_manager agent_kubelet_api
  LINK_PRIVATE agent_cgroups agent_instance agent_csi agent_probe agent_prober agent_eviction agent_devices agent_io agent_volume_manager rt_selinux_labels)
