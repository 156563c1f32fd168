# SPDX-License-Identifier: Apache-2.0
# A folder that has a CMakeLists.txt of its own takes part.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

function(crash_test name) # crash_test(NAME OPTION...)
  add_test(NAME cluster_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash/crash ${ARGN})
  set_tests_properties(cluster_${name} PROPERTIES LABELS cluster TIMEOUT 3000 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN_CRASH=${CMAKE_BINARY_DIR}-crash/bin/oarsman)
endfunction()
crash_test(crash)
foreach(variant wasm oci containerd drivers users gvisor shared)
  crash_test(crash-${variant} --${variant})
endforeach()
crash_test(crash-layers-loop --layers erofs-loop)
crash_test(crash-layers-auto --layers auto)
crash_test(crash_sample --step 20 --doubles 2 --kills 2)
crash_test(crash-drivers_sample --drivers --step 30 --doubles 2 --kills 2)
set_tests_properties(cluster_crash_sample cluster_crash-drivers_sample PROPERTIES TIMEOUT 900)
