# SPDX-License-Identifier: Apache-2.0
# The node room against a real control plane, with the fake runtime.
add_executable(test_node test_node.c ../client/scene.c)
target_include_directories(test_node PRIVATE ../client)
target_link_libraries(test_node PRIVATE agent_node_status agent_events agent_config rt_fake k8s_client fact oarsman_flags)
set_target_properties(test_node PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME cluster_node COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../client/run $<TARGET_FILE:test_node>)
set_tests_properties(cluster_node PROPERTIES LABELS cluster TIMEOUT 600)
test_settings(cluster_node NEEDS cluster-programs)
