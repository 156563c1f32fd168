# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_backends_requests COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
set_tests_properties(cluster_backends_requests PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
test_settings(cluster_backends_requests TIER release NEEDS guests kubelet)
