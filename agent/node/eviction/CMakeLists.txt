# SPDX-License-Identifier: Apache-2.0
# The decisions link nothing that can do I/O.
oarsman_component(agent_eviction_decide
  SOURCES policy.c thresholds.c
  LINK agent_config_thresholds agent_decide m)
target_include_directories(agent_eviction_decide PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/../node_status/include)

oarsman_component(agent_eviction
  SOURCES eviction.c measure.c scan.c victims.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE agent_cgroups agent_events agent_eviction_decide agent_image_gc agent_machine_info agent_node_status agent_manager
               agent_volume rt_sandbox)
