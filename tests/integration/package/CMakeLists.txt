# SPDX-License-Identifier: Apache-2.0
add_test(NAME integration_package COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-package ${CMAKE_BINARY_DIR})
set_tests_properties(integration_package PROPERTIES LABELS integration RESOURCE_LOCK kind TIMEOUT 900 SKIP_RETURN_CODE 77)
test_settings(integration_package TIER release REQUIRES wasm release)
