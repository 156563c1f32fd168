# SPDX-License-Identifier: Apache-2.0
# A folder that has a CMakeLists.txt of its own takes part.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

foreach(behaviour workloads logs metrics autoscaling streaming restart probes hooks static outages configuration identity joining reboot security users network ranges services cni volumes hugepages claims persistent csi devices images disk eviction
    add-ons dual-stack ipv6-only joining-k0s joining-k3s joining-network overlay csi-corners csi-recovery csi-takeover
    api-servers k3s backend-faults default-handler missing-programs damage full-start recovery quarantine
    image-access image-sources network-policies pod-certificates rotation skew volume-changes
    extensions gvisor nri nri-containerd wasm-nri pinning wasm-pinning health hung-mounts stale-mounts storage-limits
    admission cgroups resize scale weights shutdown runtimeclass scheduler wasm wasm-exit
    wasm-formats wasm-mixed wasm-http wasm-sdks wasm-spinkube wasm-attack wasm-workloads address autonomy offline-network)
  add_test(NAME cluster_${behaviour} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/${behaviour})
  set_tests_properties(cluster_${behaviour} PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()

add_test(NAME cluster_hung-mounts_short COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/hung-mounts)
set_tests_properties(cluster_hung-mounts_short PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
  ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman;HUNG_PODS=6")

# Those that look at containers most closely, once more with conmon and crun.
foreach(behaviour streaming security)
  add_test(NAME cluster_${behaviour}_crun COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/${behaviour})
  set_tests_properties(cluster_${behaviour}_crun PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
    ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman;OARSMAN_HANDLER=oci")
endforeach()

add_test(NAME cluster_streaming_containerd COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/streaming)
set_tests_properties(cluster_streaming_containerd PROPERTIES LABELS cluster TIMEOUT 600 SKIP_RETURN_CODE 77
  ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman;OARSMAN_BACKEND=containerd")

foreach(server mutating 1.32 1.33 1.34 1.35 1.36)
  add_test(NAME cluster_skew_${server} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/skew ${server})
  set_tests_properties(cluster_skew_${server} PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()

foreach(network cni bridge)
  add_test(NAME cluster_backends_${network} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/backends ${network})
  set_tests_properties(cluster_backends_${network} PROPERTIES LABELS cluster TIMEOUT 600 SKIP_RETURN_CODE 77
    RESOURCE_LOCK compiler ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()

foreach(network cni bridge) # They add swap to the whole machine.
  add_test(NAME cluster_sleep_${network} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/sleep ${network})
  set_tests_properties(cluster_sleep_${network} PROPERTIES LABELS cluster TIMEOUT 600 SKIP_RETURN_CODE 77 RUN_SERIAL ON
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()

add_test(NAME cluster_damage_sample COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/damage 8)
add_test(NAME cluster_reboot_cni COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/behaviour/reboot cni)
set_tests_properties(cluster_damage_sample cluster_reboot_cni PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
set_tests_properties(cluster_damage PROPERTIES TIMEOUT 1800)
set_tests_properties(cluster_hugepages PROPERTIES RUN_SERIAL ON) # It changes the capacity of all nodes.

set_tests_properties(cluster_wasm cluster_wasm-exit cluster_wasm-http cluster_wasm-attack cluster_wasm-sdks
  PROPERTIES TIMEOUT 900) # they wait for compilations
set_tests_properties(cluster_wasm cluster_wasm-exit cluster_wasm-formats cluster_wasm-mixed cluster_wasm-http cluster_wasm-sdks
  cluster_wasm-attack cluster_wasm-pinning cluster_wasm-workloads PROPERTIES RESOURCE_LOCK compiler) # Each compilation uses all cores.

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
crash_test(crash-layers-directory --layers directory)
crash_test(crash_sample --step 20 --doubles 2 --kills 2)
crash_test(crash-drivers_sample --drivers --step 30 --doubles 2 --kills 2)
set_tests_properties(cluster_crash_sample cluster_crash-drivers_sample PROPERTIES TIMEOUT 900)
