# SPDX-License-Identifier: Apache-2.0
add_executable(container_dump dump.c)
target_link_libraries(container_dump PRIVATE oarsman_flags)
set_target_properties(container_dump PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# The dump program runs in a container, so it must be static. A build with sanitizers only compiles it, for the linters.
if(OARSMAN_LINK_STATIC)
  target_link_options(container_dump PRIVATE ${OARSMAN_LINK_STATIC})
  add_test(NAME test_runc_differences
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE:oarsman> $<TARGET_FILE:container_dump>)
  set_tests_properties(test_runc_differences PROPERTIES LABELS integration TIMEOUT 400 SKIP_RETURN_CODE 77)
  test_settings(test_runc_differences TIER ci)
endif()
