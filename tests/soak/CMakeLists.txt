# SPDX-License-Identifier: Apache-2.0
add_test(NAME test_soak COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_soak.py)
set_tests_properties(test_soak PROPERTIES LABELS unit TIMEOUT 60)

# The agent comes from the sanitized build, which lies beside this build. One story a second takes about half a core.
function(soak_test name minutes tier)
  add_test(NAME ${name}
    COMMAND ${PROJECT_SOURCE_DIR}/tests/sanitized/with-agent ${CMAKE_BINARY_DIR}-sanitize/bin/oarsman ${CMAKE_BINARY_DIR}/bin
      ${CMAKE_CURRENT_SOURCE_DIR}/soak ${minutes} --rate 1 --out ${CMAKE_BINARY_DIR}/soak)
  math(EXPR seconds "(${minutes} + 60) * 60")
  set_tests_properties(${name} PROPERTIES LABELS soak TIMEOUT ${seconds} SKIP_RETURN_CODE 77)
  test_settings(${name} TIER ${tier})
endfunction()

if(NOT OARSMAN_SANITIZE)
  soak_test(soak_short 20 release)
  soak_test(soak_long 120 weekly)
endif()
