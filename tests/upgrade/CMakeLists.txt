# SPDX-License-Identifier: Apache-2.0
set(common SKIP_RETURN_CODE 77 ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)

add_test(NAME upgrade_stored COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/stored)
set_tests_properties(upgrade_stored PROPERTIES LABELS cluster TIMEOUT 600 RESOURCE_LOCK compiler ${common})
test_settings(upgrade_stored TIER ci NEEDS guests csi-driver device-plugin)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS releases)

# upgrade_test(SCRIPT [FEATURE] [NEEDS step...]) registers upgrade_SCRIPT_COMMIT for each release that has the feature.
function(upgrade_test script)
  cmake_parse_arguments(A "" "" NEEDS ${ARGN})
  file(STRINGS releases lines REGEX "^[0-9a-f].*${A_UNPARSED_ARGUMENTS}")
  foreach(line ${lines})
    string(REGEX MATCH "^[0-9a-f]+" commit "${line}")
    add_test(NAME upgrade_${script}_${commit} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${commit})
    set_tests_properties(upgrade_${script}_${commit} PROPERTIES LABELS upgrade TIMEOUT 1200 ${common})
    test_settings(upgrade_${script}_${commit} NEEDS ${A_NEEDS})
  endforeach()
endfunction()

upgrade_test(interface)
upgrade_test(live)
upgrade_test(cni)
upgrade_test(claims claims NEEDS provisioner)
upgrade_test(network no-overlay)
upgrade_test(gvisor handlers NEEDS runsc)
upgrade_test(layers erofs)
upgrade_test(sleep sleep)
upgrade_test(full-node k3s NEEDS flannel k3s)
upgrade_test(virtual-node virtual-node NEEDS helm kubelet)
