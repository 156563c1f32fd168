# SPDX-License-Identifier: Apache-2.0
# A folder that has a CMakeLists.txt of its own takes part.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

foreach(behaviour workloads logs metrics autoscaling streaming restart probes hooks static outages configuration identity joining reboot security users network ranges services cni volumes hugepages claims csi devices images disk eviction
    default-handler
    admission resize weights shutdown runtimeclass scheduler wasm wasm-exit
    wasm-formats wasm-mixed wasm-http wasm-sdks wasm-attack address autonomy)
  add_test(NAME cluster_${behaviour} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/${behaviour})
  set_tests_properties(cluster_${behaviour} PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()

# Those that look at containers most closely, once more with conmon and crun.
foreach(behaviour streaming security)
  add_test(NAME cluster_${behaviour}_crun COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/${behaviour})
  set_tests_properties(cluster_${behaviour}_crun PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
    ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman;OARSMAN_HANDLER=oci")
endforeach()

set_tests_properties(cluster_wasm-attack cluster_wasm-sdks PROPERTIES TIMEOUT 600) # they wait for compilations
set_tests_properties(cluster_wasm cluster_wasm-exit cluster_wasm-formats cluster_wasm-mixed cluster_wasm-http cluster_wasm-sdks
  cluster_wasm-attack PROPERTIES RESOURCE_LOCK compiler) # some count the machine's compilations

# A sample of the deaths; by hand `crash` goes through all of them.
add_test(NAME cluster_crash COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash/crash --step 5 --doubles 8 --kills 8)
add_test(NAME cluster_crash-wasm COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash/crash --wasm --step 6 --doubles 8 --kills 8)
add_test(NAME cluster_crash-oci COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash/crash --oci --step 16 --doubles 3 --kills 3)
add_test(NAME cluster_crash-drivers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/crash/crash --drivers --step 8 --doubles 3 --kills 3)
set_tests_properties(cluster_crash cluster_crash-wasm cluster_crash-oci cluster_crash-drivers PROPERTIES LABELS cluster TIMEOUT 1500 SKIP_RETURN_CODE 77
  RUN_SERIAL ON # they look for what is left on the whole machine
  ENVIRONMENT OARSMAN_CRASH=${CMAKE_BINARY_DIR}-crash/bin/oarsman)
