# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_events
  SOURCES events.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io k8s_types k8s_client)
