# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_leftovers
  SOURCES former.c former_decide.c kubelet.c kubelet_process.c layers.c leftovers.c pod_dirs.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config
  LINK_PRIVATE agent_instance agent_manager base_yaml network)
