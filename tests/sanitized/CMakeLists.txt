# SPDX-License-Identifier: Apache-2.0
# Behaviour tests that run the agent of the sanitized build, which lies beside this build.
if(OARSMAN_SANITIZE)
  return()
endif()
foreach(behaviour streaming workloads volumes restart)
  add_test(NAME cluster_${behaviour}_sanitized
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with-agent ${CMAKE_BINARY_DIR}-sanitize/bin/oarsman ${CMAKE_BINARY_DIR}/bin
      ${PROJECT_SOURCE_DIR}/tests/cluster/behaviour/${behaviour})
  set_tests_properties(cluster_${behaviour}_sanitized PROPERTIES LABELS cluster TIMEOUT 400 SKIP_RETURN_CODE 77)
  test_settings(cluster_${behaviour}_sanitized NEEDS sanitized-agent)
endforeach()
test_settings(cluster_streaming_sanitized cluster_volumes_sanitized TIER ci)
