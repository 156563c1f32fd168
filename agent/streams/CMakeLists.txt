# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
find_library(WSLAY wslay REQUIRED)
oarsman_component(agent_streams
  SOURCES streams.c link.c websocket.c remote_command.c port_forward.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io base_json base_spdy rt_contract
  LINK_PRIVATE PkgConfig::GNUTLS ${WSLAY})
