# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
find_library(WSLAY wslay REQUIRED)
oarsman_component(base_websocket
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  SOURCES websocket.c
  LINK base
  LINK_PRIVATE PkgConfig::GNUTLS ${WSLAY})
