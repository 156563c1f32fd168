# SPDX-License-Identifier: Apache-2.0
# An HTTP server on the loop. The header is base/include/base/httpd.h.
pkg_check_modules(MHD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(base_httpd
  SOURCES httpd.c listener.c connection.c request.c strangers.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  LINK base base_io
  LINK_PRIVATE PkgConfig::MHD PkgConfig::GNUTLS base_certificate)
