# SPDX-License-Identifier: Apache-2.0
# The test links workload.c statically by itself. This target gives it the project's warnings and linters.
add_library(generated_workload OBJECT workload.c)
target_link_libraries(generated_workload PRIVATE oarsman_flags)

add_test(NAME test_accepted_differences COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_accepted.py)
set_tests_properties(test_accepted_differences PROPERTIES LABELS unit TIMEOUT 60)

if(OARSMAN_SANITIZE)
  return()
endif()
set(run ${PROJECT_SOURCE_DIR}/tests/sanitized/with-agent ${CMAKE_BINARY_DIR}-sanitize/bin/oarsman ${CMAKE_BINARY_DIR}/bin
  ${CMAKE_CURRENT_SOURCE_DIR}/run --shrink 0)
# Between them, these seeds delete, resize and update a pod, fail hooks and probes, lose a sandbox, restart the agent,
# mount claims (122, 130) and have a readiness probe with a long period (91).
add_test(NAME parity_generated COMMAND ${run} --seed 91 109 111 121 122 130 131 141 144 148)
# Three seeds each for a power cut, an offline power cut, a shutdown and an offline shutdown. Each kind has a claim.
add_test(NAME parity_generated_reboots COMMAND ${run} --seed 62 127 133 49 149 150 14 72 146 84 349 369)
add_test(NAME parity_generated_fast COMMAND ${run} --fast --first 0 500)
set_tests_properties(parity_generated parity_generated_reboots parity_generated_fast PROPERTIES
  LABELS parity RUN_SERIAL ON TIMEOUT 1200 SKIP_RETURN_CODE 77)
test_settings(parity_generated parity_generated_reboots parity_generated_fast NEEDS sanitized-agent csi-driver)
test_settings(parity_generated TIER ci)
test_settings(parity_generated_fast TIER weekly)
