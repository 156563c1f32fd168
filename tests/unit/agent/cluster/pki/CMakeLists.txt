# SPDX-License-Identifier: Apache-2.0
# Certificates made on the spot, as the kubelet API's tests make them.
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
foreach(stem certificate k3s pki rotation)
  oarsman_unit_test(test_${stem} SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/agent/server/kubelet_api/pki.c INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/agent/server/kubelet_api ${PROJECT_SOURCE_DIR}/agent/cluster/pki LINK agent_pki PkgConfig::GNUTLS)
endforeach()
