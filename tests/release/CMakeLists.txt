# SPDX-License-Identifier: Apache-2.0
# "./dev test distribution" builds the releases first.
function(distribution_test name)
  add_test(NAME distribution_${name} COMMAND ${ARGN})
  set_tests_properties(distribution_${name} PROPERTIES LABELS distribution TIMEOUT 1200 SKIP_RETURN_CODE 77)
endfunction()

foreach(test versions tarball packages chart source nvidia)
  distribution_test(${test} ${CMAKE_CURRENT_SOURCE_DIR}/${test} ${CMAKE_BINARY_DIR}-release/dist)
endforeach()
distribution_test(arm64 ${CMAKE_CURRENT_SOURCE_DIR}/arm64 ${CMAKE_BINARY_DIR}-cross-release/dist)
distribution_test(arm64_node ${CMAKE_CURRENT_SOURCE_DIR}/arm64-node ${CMAKE_BINARY_DIR}-cross-release/dist)
set_tests_properties(distribution_arm64_node PROPERTIES TIMEOUT 3600)
distribution_test(image ${CMAKE_CURRENT_SOURCE_DIR}/image ${CMAKE_BINARY_DIR}-release/dist amd64)
distribution_test(arm64_image ${CMAKE_CURRENT_SOURCE_DIR}/image ${CMAKE_BINARY_DIR}-cross-release/dist arm64)
# As a node, the static agent uses the libraries that "oarsman play" does not: HTTP/2, the TLS server and WebSockets.
distribution_test(streaming
  env OARSMAN=${CMAKE_BINARY_DIR}-release-amd64/bin/oarsman ${PROJECT_SOURCE_DIR}/tests/cluster/behaviour/streaming)

test_settings(distribution_tarball distribution_packages distribution_image NEEDS release)
test_settings(distribution_chart NEEDS release helm)
test_settings(distribution_streaming NEEDS release control-plane)
test_settings(distribution_nvidia NEEDS release control-plane device-plugin nvidia)
test_settings(distribution_source NEEDS engine-compiler engine-host CORES 1.5)
test_settings(distribution_arm64 distribution_arm64_image distribution_arm64_node NEEDS release-arm64 arm64-machine)
test_settings(distribution_arm64_node NEEDS control-plane)
