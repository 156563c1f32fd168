# SPDX-License-Identifier: Apache-2.0
# An HTTP server on the loop. The header is base/include/base/httpd.h.
include(${PROJECT_SOURCE_DIR}/cmake/llhttp.cmake)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(base_httpd
  SOURCES httpd.c listener.c connection.c parser.c request.c response.c strangers.c upgrade.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  LINK base base_io
  LINK_PRIVATE llhttp PkgConfig::GNUTLS base_certificate)
