# SPDX-License-Identifier: Apache-2.0
# The kubelet API on loopback: real TLS, real certificates, a client in a thread of its own.
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
foreach(stem auth container_logs listeners request streaming tls usage webhook)
  oarsman_unit_test(test_server_${stem} SOURCES fixture.c peer.c pki.c LINK agent_kubelet_api agent_config base_certificate PkgConfig::GNUTLS PkgConfig::ZLIB Threads::Threads)
endforeach()
target_link_libraries(test_server_usage PRIVATE agent_volume rt_oci)
oarsman_unit_test(test_cpu_rate INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/kubelet_api LINK agent_kubelet_api)
