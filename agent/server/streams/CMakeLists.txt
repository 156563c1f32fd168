# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_streams
  SOURCES streams.c link.c remote_command.c port_forward.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io base_json base_spdy base_websocket rt_contract)
