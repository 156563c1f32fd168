# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_chart COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
set_tests_properties(cluster_chart PROPERTIES LABELS cluster TIMEOUT 120)
test_settings(cluster_chart TIER ci NEEDS helm)
