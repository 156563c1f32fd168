# SPDX-License-Identifier: Apache-2.0
# The behaviour tests against the real kubelet, the comparisons with it, and a test of the checks that all of them use.
set(agent OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)

add_test(NAME cluster_checks COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test-checks)
set_tests_properties(cluster_checks PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77 ENVIRONMENT ${agent})

add_test(NAME cluster_oracle-record COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --check)
set_tests_properties(cluster_oracle-record PROPERTIES LABELS cluster TIMEOUT 60)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS record)
file(READ record record)
string(REGEX MATCHALL "\n[a-z0-9-]+: (passed|not yet run)" entries "${record}")
foreach(entry ${entries})
  string(REGEX MATCH "[a-z0-9-]+" name "${entry}")
  add_test(NAME oracle_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${name})
  set_tests_properties(oracle_${name} PROPERTIES LABELS oracle TIMEOUT 1200 SKIP_RETURN_CODE 77
    REQUIRED_FILES ${PROJECT_SOURCE_DIR}/tests/cluster/behaviour/${name})
endforeach()
set_tests_properties(oracle_hugepages PROPERTIES RUN_SERIAL ON)

add_test(NAME parity_status COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../parity/parity)
add_test(NAME parity_evictions COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../parity/evictions)
set_tests_properties(parity_status parity_evictions PROPERTIES LABELS parity RUN_SERIAL ON TIMEOUT 1200 SKIP_RETURN_CODE 77
  ENVIRONMENT ${agent})
