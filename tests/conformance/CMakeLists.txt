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
set_tests_properties(conformance_all conformance_systemd conformance_virtual-node PROPERTIES TIMEOUT 10800)
set_property(TEST conformance_virtual-node PROPERTY RESOURCE_LOCK kind)

add_test(NAME test_conformance_results COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-results)
set_tests_properties(test_conformance_results PROPERTIES LABELS unit)
