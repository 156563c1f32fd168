# SPDX-License-Identifier: Apache-2.0
# The test links workload.c statically by itself. This target gives it the project's warnings and linters.
add_library(generated_workload OBJECT workload.c)
target_link_libraries(generated_workload PRIVATE oarsman_flags)

if(OARSMAN_SANITIZE)
  return()
endif()
set(run ${PROJECT_SOURCE_DIR}/tests/sanitized/with-agent ${CMAKE_BINARY_DIR}-sanitize/bin/oarsman ${CMAKE_BINARY_DIR}/bin
  ${CMAKE_CURRENT_SOURCE_DIR}/run --shrink 0)
# Between them, these seeds delete, resize and update a pod, fail hooks and probes, lose a sandbox and restart the agent.
add_test(NAME parity_generated COMMAND ${run} --seed 109 111 121 122 131 133 141 144 148 149)
add_test(NAME parity_generated_fast COMMAND ${run} --fast --first 0 500)
set_tests_properties(parity_generated parity_generated_fast PROPERTIES LABELS parity RUN_SERIAL ON TIMEOUT 1200
  SKIP_RETURN_CODE 77)
