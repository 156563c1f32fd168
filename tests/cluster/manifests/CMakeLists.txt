# SPDX-License-Identifier: Apache-2.0
# The manifest reader against kubectl and a real API server.
add_test(NAME cluster_manifests
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../client/run python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_manifests.py
    $<TARGET_FILE:oarsman>)
set_tests_properties(cluster_manifests PROPERTIES LABELS cluster TIMEOUT 600)
test_settings(cluster_manifests TIER ci)
