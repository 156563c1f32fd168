# SPDX-License-Identifier: Apache-2.0
add_test(NAME integration_install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-install)
add_test(NAME integration_install_killed COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-install --killed)
add_test(NAME integration_manual COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-manual ${CMAKE_BINARY_DIR})
set_tests_properties(integration_install integration_install_killed integration_manual
  PROPERTIES LABELS integration TIMEOUT 900 SKIP_RETURN_CODE 77)
test_settings(integration_install TIER ci NEEDS openrc)
test_settings(integration_install_killed TIER release NEEDS openrc)
