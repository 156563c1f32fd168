# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_network_policy LINK policy_driver
  TARGETS network/policy/admission.c network/policy/budget.c network/policy/compile.c network/policy/entry.c network/policy/groups.c
          network/policy/host_ports.c network/policy/owners.c
          network/policy/plan.c network/policy/pod.c network/policy/selector.c network/policy/stored.c network/policy/update.c
          network/policy/kernel/commit.c network/policy/kernel/namespace.c network/policy/kernel/ranges.c
          network/policy/kernel/table.c k8s-api/include/k8s/network_policy.h)

if(OARSMAN_SANITIZE AND NOT OARSMAN_FUZZ)
  add_test(NAME fuzz_network_policy_with_nft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-with-nft $<TARGET_FILE:fuzz_network_policy>
           ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/network_policy)
  set_tests_properties(fuzz_network_policy_with_nft PROPERTIES LABELS fuzz TIMEOUT 240 SKIP_RETURN_CODE 77)
  test_settings(fuzz_network_policy_with_nft REQUIRES nftables)
endif()
