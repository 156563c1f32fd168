# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_scheduler_experiments COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --small)
add_test(NAME cluster_scheduler_crowd COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crowd 5000 5000)
set_tests_properties(cluster_scheduler_experiments cluster_scheduler_crowd PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN_HOOKS=${CMAKE_BINARY_DIR}/bin/oarsman-hooks)
test_settings(cluster_scheduler_experiments cluster_scheduler_crowd TIER release CORES 1)
