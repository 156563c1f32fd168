# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_logind
  SOURCES dbus.c inhibitor.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io)
