# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_connections COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --count 100)
add_test(NAME cluster_connections_direct COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --count 1000 --seed 2)
add_test(NAME cluster_connections_tunnel COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --count 1000 --seed 3 --path tunnel)
add_test(NAME cluster_connections_keyless COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --count 1000 --seed 4 --path keyless)
set_tests_properties(cluster_connections cluster_connections_direct cluster_connections_tunnel cluster_connections_keyless
  PROPERTIES LABELS cluster TIMEOUT 900 SKIP_RETURN_CODE 77 ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
test_settings(cluster_connections TIER ci)
test_settings(cluster_connections_direct cluster_connections_tunnel cluster_connections_keyless TIER release)
