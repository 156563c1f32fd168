# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_httpd LINK base_httpd)

pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
set(pki ${PROJECT_SOURCE_DIR}/tests/unit/agent/server/kubelet_api)
oarsman_unit_test(test_httpd_strangers SOURCES ${pki}/pki.c LINK base_httpd PkgConfig::GNUTLS INCLUDE ${pki})
target_link_options(test_httpd_strangers PRIVATE -Wl,--wrap=gnutls_handshake,--wrap=gnutls_record_recv)
