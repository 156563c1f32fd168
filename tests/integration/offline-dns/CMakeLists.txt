# SPDX-License-Identifier: Apache-2.0
add_executable(offline_dns_driver driver.c)
target_link_libraries(offline_dns_driver PRIVATE network_dns oarsman_flags)
set_target_properties(offline_dns_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_dependencies(offline_dns_driver oarsman-dns)
add_test(NAME test_offline_dns
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_offline_dns.py $<TARGET_FILE:offline_dns_driver> $<TARGET_FILE:oarsman-dns>)
set_tests_properties(test_offline_dns PROPERTIES LABELS integration TIMEOUT 200 SKIP_RETURN_CODE 77)
