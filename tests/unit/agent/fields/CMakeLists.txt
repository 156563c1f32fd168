# SPDX-License-Identifier: Apache-2.0
add_test(NAME test_pod_fields COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/pod_fields.py ${PROJECT_BINARY_DIR})
set_tests_properties(test_pod_fields PROPERTIES LABELS unit TIMEOUT 300)
