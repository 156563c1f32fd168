# SPDX-License-Identifier: Apache-2.0
# Root, conmon, crun, nft; in namespaces of the test's own.
add_test(NAME test_reset COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_reset $<TARGET_FILE:oarsman>)
set_tests_properties(test_reset PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
add_test(NAME test_reset_hanging_runtime COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_reset $<TARGET_FILE:oarsman> hanging-runtime)
set_tests_properties(test_reset_hanging_runtime PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
test_settings(test_reset TIER ci)
test_settings(test_reset_hanging_runtime TIER release) # It waits until reset gives up.
