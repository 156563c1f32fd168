# SPDX-License-Identifier: Apache-2.0
# The Kubernetes client against a real control plane. It needs root and Go.
add_executable(test_client test_client.c scene.c)
target_link_libraries(test_client PRIVATE k8s_client fact oarsman_flags)
set_target_properties(test_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME cluster_client COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE:test_client>)
set_tests_properties(cluster_client PROPERTIES LABELS cluster TIMEOUT 600)
test_settings(cluster_client TIER ci NEEDS cluster-programs)
