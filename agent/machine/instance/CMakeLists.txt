# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_instance
  SOURCES instance.c layout.c registry.c users.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config rt_contract
  LINK_PRIVATE base_state_file rt_sandbox)
