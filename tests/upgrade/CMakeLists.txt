# SPDX-License-Identifier: Apache-2.0
set(common SKIP_RETURN_CODE 77 ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)

add_test(NAME upgrade_stored COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/stored)
set_tests_properties(upgrade_stored PROPERTIES LABELS cluster TIMEOUT 600 RESOURCE_LOCK compiler ${common})
test_settings(upgrade_stored TIER ci NEEDS guests csi-driver device-plugin)

# An older release's pods need not survive an upgrade, so only the previous release runs here.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS releases)
file(STRINGS releases lines REGEX "^[0-9a-f]")
list(GET lines -1 line)
string(REGEX MATCH "^[0-9a-f]+" previous "${line}")

function(upgrade_test script commit) # upgrade_test(SCRIPT COMMIT STEP...)
  add_test(NAME upgrade_${script} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${commit})
  set_tests_properties(upgrade_${script} PROPERTIES LABELS upgrade TIMEOUT 1200 ${common})
  test_settings(upgrade_${script} NEEDS ${ARGN})
endfunction()

upgrade_test(interface ${previous} previous-release)
upgrade_test(live ${previous} previous-release-wasm)
upgrade_test(cni ${previous} previous-release)
upgrade_test(claims ${previous} previous-release provisioner)
upgrade_test(gvisor ${previous} previous-release runsc)
upgrade_test(sleep ${previous} previous-release)
upgrade_test(full-node ${previous} previous-release-wasm flannel k3s)
upgrade_test(virtual-node ${previous} previous-release helm kubelet)

# No snapshot has EROFS layers, because it must open on every kernel. Release 0.3.0 stores them by default.
upgrade_test(layers 1c01ab03 release-0-3)
