# SPDX-License-Identifier: Apache-2.0
foreach(library inject planted_crash)
  add_library(${library} MODULE ${library}.c)
  target_link_libraries(${library} PRIVATE oarsman_flags)
  set_target_properties(${library} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()

# crash_test(NAME TIER [OPTIONS option...] [NEEDS step...]): a sweep of the agent that has crash points.
function(crash_test name tier)
  cmake_parse_arguments(A "" "" "OPTIONS;NEEDS" ${ARGN})
  add_test(NAME cluster_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash ${A_OPTIONS})
  set_tests_properties(cluster_${name} PROPERTIES LABELS cluster TIMEOUT 3000 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN_CRASH=${CMAKE_BINARY_DIR}-crash/bin/oarsman)
  test_settings(cluster_${name} TIER ${tier} CORES 1 NEEDS crash-points ${A_NEEDS})
endfunction()

# errors_test(NAME TIER [OPTIONS option...] [NEEDS step...]): the sweep of errors.py, which runs the ordinary agent.
function(errors_test name tier)
  cmake_parse_arguments(A "" "" "OPTIONS;NEEDS" ${ARGN})
  add_test(NAME cluster_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash --program ${CMAKE_BINARY_DIR}/bin/oarsman
    --errors $<TARGET_FILE:inject> ${A_OPTIONS})
  set_tests_properties(cluster_${name} PROPERTIES LABELS cluster TIMEOUT 7200 SKIP_RETURN_CODE 77)
  test_settings(cluster_${name} TIER ${tier} CORES 1 NEEDS error-injector ${A_NEEDS})
endfunction()

set(drivers csi-driver device-plugin)

# A variant repeats most steps of the base sweep. A release runs a sample, whose seed picks other steps each time.
function(crash_variant name)
  crash_test(crash-${name} weekly ${ARGN})
  crash_test(crash-${name}_part release ${ARGN} OPTIONS --step 8 --doubles 3 --kills 3)
endfunction()
function(errors_variant name)
  errors_test(errors-${name} weekly ${ARGN} OPTIONS --passes 1)
  errors_test(errors-${name}_part release ${ARGN} OPTIONS --passes 1 --rounds 4)
endfunction()

crash_test(crash release)
crash_variant(wasm OPTIONS --wasm NEEDS guests)
crash_variant(oci OPTIONS --oci)
crash_variant(containerd OPTIONS --containerd NEEDS kubelet runc)
crash_variant(drivers OPTIONS --drivers NEEDS ${drivers})
crash_variant(users OPTIONS --users)
crash_variant(gvisor OPTIONS --gvisor NEEDS runsc)
crash_variant(shared OPTIONS --shared)
crash_variant(layers-loop OPTIONS --layers erofs-loop)
crash_variant(layers-auto OPTIONS --layers auto)
crash_test(crash_sample ci OPTIONS --step 20 --doubles 2 --kills 2)
crash_test(crash-drivers_sample ci OPTIONS --drivers --step 30 --doubles 2 --kills 2 NEEDS ${drivers})
set_tests_properties(cluster_crash_sample cluster_crash-drivers_sample PROPERTIES TIMEOUT 900)

errors_test(errors release)
errors_variant(oci OPTIONS --oci)
errors_variant(drivers OPTIONS --drivers NEEDS ${drivers})
errors_test(errors-start release OPTIONS --site "boot_id|add_runtimes|cgroup_library_find|app_armor|nri_listener")
errors_test(errors-start-oci release OPTIONS --oci --site "add_runtimes|probe_runtime|pin_is_lost")
errors_test(errors-start-drivers release OPTIONS --drivers --batch 2 --site "load_pod_dir|store_read_text" NEEDS ${drivers})
errors_test(errors_sample ci OPTIONS --rounds 1 --batch 30)
set_tests_properties(cluster_errors_sample PROPERTIES TIMEOUT 600)
