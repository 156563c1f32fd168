# SPDX-License-Identifier: Apache-2.0
# The comparisons with the real kubelet, and a test of the checks that all behaviour tests use.
# ../behaviour/register.cmake registers the runs of the behaviour tests against the kubelet.
set(agent OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)

add_test(NAME cluster_checks COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-checks)
set_tests_properties(cluster_checks PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77 ENVIRONMENT ${agent})
test_settings(cluster_checks TIER release)

add_test(NAME cluster_oracle-record COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --check)
set_tests_properties(cluster_oracle-record PROPERTIES LABELS cluster TIMEOUT 60)

add_test(NAME parity_status COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../parity/parity)
add_test(NAME parity_evictions COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../parity/evictions)
set_tests_properties(parity_status parity_evictions PROPERTIES LABELS parity RUN_SERIAL ON TIMEOUT 1200 SKIP_RETURN_CODE 77
  ENVIRONMENT ${agent})
