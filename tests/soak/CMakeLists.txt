# SPDX-License-Identifier: Apache-2.0
add_test(NAME test_soak COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_soak.py)
set_tests_properties(test_soak PROPERTIES LABELS unit TIMEOUT 60)

# The agent comes from the sanitized build, which lies beside this build. One story a second takes about half a core.
if(NOT OARSMAN_SANITIZE)
  add_test(NAME soak
    COMMAND ${PROJECT_SOURCE_DIR}/tests/sanitized/with-agent ${CMAKE_BINARY_DIR}-sanitize/bin/oarsman ${CMAKE_BINARY_DIR}/bin
      ${CMAKE_CURRENT_SOURCE_DIR}/soak 120 --rate 1 --out ${CMAKE_BINARY_DIR}/soak)
  set_tests_properties(soak PROPERTIES LABELS soak TIMEOUT 10800 SKIP_RETURN_CODE 77)
endif()
