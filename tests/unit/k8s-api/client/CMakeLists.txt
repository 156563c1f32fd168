# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/k8s-api/client)
foreach(stem api_error k8s_backoff kubeconfig outage pacing patch resource_path snapshot_items watch_cache writer)
  oarsman_unit_test(test_${stem} LINK k8s_client INCLUDE ${private})
endforeach()

# with certificates made on the spot
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
set(pki ${PROJECT_SOURCE_DIR}/tests/unit/agent/server/kubelet_api)
oarsman_unit_test(test_identity SOURCES ${pki}/pki.c LINK k8s_client PkgConfig::GNUTLS INCLUDE ${private} ${pki})
