# SPDX-License-Identifier: Apache-2.0
# "./dev test distribution" runs "./dev release" first.
set(release ${CMAKE_BINARY_DIR}-release)
foreach(test versions tarball packages source arm64)
  add_test(NAME distribution_${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test} ${release}/dist)
  set_tests_properties(distribution_${test} PROPERTIES LABELS distribution TIMEOUT 1200 SKIP_RETURN_CODE 77)
endforeach()

# As a node, the static agent uses the libraries that "oarsman play" does not: HTTP/2, the TLS server and WebSockets.
string(REPLACE x86_64 amd64 architecture ${CMAKE_SYSTEM_PROCESSOR})
string(REPLACE aarch64 arm64 architecture ${architecture})
add_test(NAME distribution_streaming COMMAND ${PROJECT_SOURCE_DIR}/tests/cluster/behaviour/streaming)
set_tests_properties(distribution_streaming PROPERTIES LABELS distribution TIMEOUT 1200 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${release}-${architecture}/bin/oarsman)
