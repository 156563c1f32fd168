# SPDX-License-Identifier: Apache-2.0
add_test(NAME test_lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_lint.py)
set_tests_properties(test_lint PROPERTIES LABELS unit TIMEOUT 60)
