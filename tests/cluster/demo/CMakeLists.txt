# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_demo COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_BINARY_DIR}/bin)
set_tests_properties(cluster_demo PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77 RESOURCE_LOCK compiler)
test_settings(cluster_demo TIER release)
