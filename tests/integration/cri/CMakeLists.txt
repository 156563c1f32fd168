# SPDX-License-Identifier: Apache-2.0
# The test runs in its own namespaces. It needs root, conmon, crun, nft, docker-registry, skopeo, and Go to build crictl
# and kubeadm.
add_test(NAME test_cri COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_cri $<TARGET_FILE:oarsman>)
set_tests_properties(test_cri PROPERTIES LABELS integration TIMEOUT 1800 SKIP_RETURN_CODE 77) # The first run builds both tools.
test_settings(test_cri TIER release NEEDS crictl)
