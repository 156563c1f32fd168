# SPDX-License-Identifier: Apache-2.0
# HTTP probes and hooks, compared with the kubelet's own code. The servers and cases are in ../controlplane/prober.
add_executable(check_tool check_tool.c)
target_link_libraries(check_tool PRIVATE agent_prober agent_prober_process oarsman_flags)
set_target_properties(check_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME cluster_prober COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE:check_tool>)
set_tests_properties(cluster_prober PROPERTIES LABELS cluster TIMEOUT 900)
test_settings(cluster_prober TIER ci NEEDS cluster-programs prober)
