# SPDX-License-Identifier: Apache-2.0
# HTTP calls on the loop. The header is base/include/base/http.h; a simulator links another implementation.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(base_http
  SOURCES http_pool.c http_call.c http_error.c http_ping.c http_proxy.c http_stream.c http_system_cas.c http_tls.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  LINK base base_io
  LINK_PRIVATE base_certificate PkgConfig::CURL PkgConfig::GNUTLS)
