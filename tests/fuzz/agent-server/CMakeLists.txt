# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_fuzzer(fuzz_client_certificate INCLUDE ${PROJECT_SOURCE_DIR}/agent/server
  LINK agent_server PkgConfig::GNUTLS -Wl,--wrap=httpd_request_certificate)
