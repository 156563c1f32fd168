# SPDX-License-Identifier: Apache-2.0
add_test(NAME parity_proxy COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
set_tests_properties(parity_proxy PROPERTIES LABELS parity TIMEOUT 1200 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
test_settings(parity_proxy NEEDS addons)
