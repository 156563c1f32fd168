# SPDX-License-Identifier: Apache-2.0
add_test(NAME upgrade_stored COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/stored)
set_tests_properties(upgrade_stored PROPERTIES LABELS cluster TIMEOUT 600)

add_test(NAME upgrade_live COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/live)
add_test(NAME upgrade_claims COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/claims)
add_test(NAME upgrade_network COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/network)
add_test(NAME upgrade_gvisor COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/gvisor)
# The first run builds the last release.
set_tests_properties(upgrade_live upgrade_claims upgrade_network upgrade_gvisor PROPERTIES LABELS upgrade TIMEOUT 1200)

set_tests_properties(upgrade_stored upgrade_live upgrade_claims upgrade_network upgrade_gvisor
  PROPERTIES SKIP_RETURN_CODE 77 RESOURCE_LOCK compiler
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
