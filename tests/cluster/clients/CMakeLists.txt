# SPDX-License-Identifier: Apache-2.0
add_test(NAME cluster_clients COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run
  --nodes builtin --stops 8 --parallel 2 --rate 100 --pods 2 --out ${CMAKE_BINARY_DIR}/clients-short)
# A stop is held for three seconds at most, so nodes that other tests starve of CPU would lose connections.
set_tests_properties(cluster_clients PROPERTIES LABELS cluster RUN_SERIAL ON TIMEOUT 900)

add_test(NAME parity_clients COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --out ${CMAKE_BINARY_DIR}/clients)
set_tests_properties(parity_clients PROPERTIES LABELS parity TIMEOUT 3600)

set_tests_properties(cluster_clients parity_clients PROPERTIES SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
test_settings(cluster_clients TIER ci REQUIRES postgresql CORES 1)
test_settings(parity_clients TIER weekly NEEDS addons REQUIRES postgresql CORES 1)
