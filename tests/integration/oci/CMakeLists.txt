# SPDX-License-Identifier: Apache-2.0
# Root, conmon and an OCI runtime; everything made has this process's id in its name and is gone at the end.
add_library(oci_world STATIC world.c world_calls.c)
target_include_directories(oci_world PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oci_world PUBLIC rt_oci rt_sandbox rt_cgroup network base_io PRIVATE oarsman_flags)
target_compile_definitions(oci_world PRIVATE 
  OARSMAN_PAUSE_PATH="$<TARGET_FILE:oarsman-pause>" OARSMAN_RUN_PATH="$<TARGET_FILE:oarsman-run>")
add_dependencies(oci_world oarsman-pause oarsman-run)

foreach(part oci adopt pod users crash hostile runtimes boundary shortage)
  oarsman_unit_test(test_${part} LINK oci_world)
  set_tests_properties(test_${part} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()

# Those that judge a runtime, once more with conmon and crun in the place of oarsman-run.
foreach(part oci adopt users hostile shortage)
  add_test(NAME test_${part}_crun COMMAND test_${part} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests)
  set_tests_properties(test_${part}_crun PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN_TEST_RUNTIME=crun)
endforeach()

# These look at a container from the inside, under oarsman-run and under conmon and crun.
add_library(oci_steps STATIC steps.c)
target_link_libraries(oci_steps PUBLIC oci_world rt_init fact PRIVATE oarsman_flags)
foreach(part isolation container_mounts process_setup)
  oarsman_unit_test(test_${part} LINK oci_steps)
  add_test(NAME test_${part}_crun COMMAND test_${part} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests)
  set_tests_properties(test_${part} test_${part}_crun PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
  set_tests_properties(test_${part}_crun PROPERTIES ENVIRONMENT OARSMAN_TEST_RUNTIME=crun)
endforeach()

# The reference is runc, which containerd uses.
oarsman_unit_test(test_oci_hooks LINK oci_steps)
add_test(NAME test_oci_hooks_runc COMMAND test_oci_hooks WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests)
set_tests_properties(test_oci_hooks test_oci_hooks_runc PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
set_tests_properties(test_oci_hooks_runc PROPERTIES ENVIRONMENT OARSMAN_TEST_RUNTIME=runc)

add_executable(oarsman-run-taken-over taken_over.c)
target_link_libraries(oarsman-run-taken-over PRIVATE run_objects oarsman_flags)
target_link_options(oarsman-run-taken-over PRIVATE -Wl,--wrap=run_log_write,--wrap=run_confine_supervisor)
set_target_properties(oarsman-run-taken-over PROPERTIES
  OUTPUT_NAME oarsman-run RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
oarsman_unit_test(test_supervisor LINK oci_world)
target_compile_definitions(test_supervisor PRIVATE TAKEN_OVER_PATH="$<TARGET_FILE:oarsman-run-taken-over>")
add_dependencies(test_supervisor oarsman-run-taken-over)
set_tests_properties(test_supervisor PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
