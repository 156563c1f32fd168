# SPDX-License-Identifier: Apache-2.0
add_test(NAME test_runner COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_runner.py ${CMAKE_BINARY_DIR})
set_tests_properties(test_runner PROPERTIES LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)
test_settings(test_runner TIER ci NEEDS configure-sanitize CRASHES "oarsman-probe SIGSEGV")

add_test(NAME test_affected COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_affected.py)
set_tests_properties(test_affected PROPERTIES LABELS unit TIMEOUT 60)
