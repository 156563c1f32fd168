# SPDX-License-Identifier: Apache-2.0
# The Kubernetes client against answers that a real API server does not give on demand. No root; Python 3.
oarsman_unit_test(test_k8s_client LINK k8s_client INCLUDE ${PROJECT_SOURCE_DIR}/k8s-api/client)
target_compile_definitions(test_k8s_client PRIVATE SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py")
set_tests_properties(test_k8s_client PROPERTIES LABELS integration TIMEOUT 120)

oarsman_unit_test(test_snapshot LINK k8s_client INCLUDE ${PROJECT_SOURCE_DIR}/k8s-api/client)
target_compile_definitions(test_snapshot PRIVATE SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py")
set_tests_properties(test_snapshot PROPERTIES LABELS integration TIMEOUT 120)
