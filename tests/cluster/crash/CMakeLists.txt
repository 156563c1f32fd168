# SPDX-License-Identifier: Apache-2.0
foreach(library inject planted_crash)
  add_library(${library} MODULE ${library}.c)
  target_link_libraries(${library} PRIVATE oarsman_flags)
  set_target_properties(${library} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()

# errors_test(NAME OPTION...): the sweep of errors.py, which runs the ordinary build of the agent.
function(errors_test name)
  add_test(NAME cluster_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash --program ${CMAKE_BINARY_DIR}/bin/oarsman
    --errors $<TARGET_FILE:inject> ${ARGN})
  set_tests_properties(cluster_${name} PROPERTIES LABELS cluster TIMEOUT 7200 SKIP_RETURN_CODE 77)
endfunction()
errors_test(errors)
errors_test(errors-oci --oci --passes 1)
errors_test(errors-drivers --drivers --passes 1)
errors_test(errors-start --site "boot_id|add_runtimes|cgroup_library_find|app_armor|nri_listener")
errors_test(errors-start-oci --oci --site "add_runtimes|probe_runtime|pin_is_lost")
errors_test(errors-start-drivers --drivers --batch 2 --site "load_pod_dir|store_read_text")
errors_test(errors_sample --rounds 1 --batch 30)
set_tests_properties(cluster_errors_sample PROPERTIES TIMEOUT 600)
