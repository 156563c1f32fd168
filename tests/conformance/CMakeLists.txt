# SPDX-License-Identifier: Apache-2.0
# conformance_test(NAME ARGUMENT...): one run of upstream's specs.
function(conformance_test name)
  add_test(NAME conformance_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${ARGN})
  set_tests_properties(conformance_${name} PROPERTIES LABELS conformance TIMEOUT 4000 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endfunction()
conformance_test(all)
foreach(suite network-policies volumes node containerd systemd drivers virtual-node e2e-node oci)
  conformance_test(${suite} ${suite})
endforeach()
conformance_test(virtual-node-policies virtual-node network-policies)
set_tests_properties(conformance_all conformance_systemd conformance_virtual-node PROPERTIES TIMEOUT 10800)
set_property(TEST conformance_virtual-node conformance_virtual-node-policies PROPERTY RESOURCE_LOCK kind)
test_settings(conformance_all NEEDS conformance-extras)
test_settings(conformance_containerd NEEDS kubelet runc)
test_settings(conformance_drivers NEEDS drivers device-plugin)
test_settings(conformance_e2e-node NEEDS e2e-node)
test_settings(conformance_oci NEEDS oci-validation)
test_settings(conformance_virtual-node conformance_virtual-node-policies NEEDS helm kind)
# Upstream's timeouts are fixed, and User-Mode Linux misses them on a busy host. The runner overcommits two cores to five, so only one
# test that mostly waits fits beside this one.
test_settings(conformance_systemd NEEDS uml-kernel uml-root CORES 4.5)
# These repeat the specs of the other runs on another kind of node.
test_settings(conformance_containerd conformance_systemd conformance_virtual-node conformance_virtual-node-policies TIER weekly)

add_test(NAME test_conformance_results COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-results)
set_tests_properties(test_conformance_results PROPERTIES LABELS unit)
