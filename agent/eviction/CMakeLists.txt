# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_eviction
  SOURCES eviction.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE agent_config agent_host agent_node agent_pod agent_volume rt_oci rt_sandbox)
