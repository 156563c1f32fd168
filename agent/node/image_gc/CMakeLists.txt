# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_image_gc
  SOURCES image_collector.c image_gc.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK_PRIVATE base_io agent_config agent_events agent_machine_info rt_contract)
