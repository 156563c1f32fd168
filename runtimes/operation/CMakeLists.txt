# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_operation
  SOURCES masked_paths.c object.c task.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract base_json base_io
  LINK_PRIVATE base_state_file)
