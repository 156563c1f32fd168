# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(agent_k3s_tunnel
  SOURCES multiplexer.c remotedialer.c tunnel.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE base_http base_websocket k8s_client PkgConfig::GNUTLS)
