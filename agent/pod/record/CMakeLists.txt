# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_record
  SOURCES codec.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_json agent_decide)
