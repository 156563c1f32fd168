# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_network_policy LINK policy_driver
  TARGETS agent/network/policy/admission.c agent/network/policy/budget.c agent/network/policy/compile.c agent/network/policy/entry.c agent/network/policy/groups.c
          agent/network/policy/host_ports.c agent/network/policy/owners.c
          agent/network/policy/plan.c agent/network/policy/pod.c agent/network/policy/selector.c agent/network/policy/stored.c agent/network/policy/update.c
          runtimes/lib/network/policy/commit.c runtimes/lib/network/policy/namespace.c runtimes/lib/network/policy/ranges.c
          runtimes/lib/network/policy/table.c k8s-api/include/k8s/network_policy.h)

if(OARSMAN_SANITIZE AND NOT OARSMAN_FUZZ)
  add_test(NAME fuzz_network_policy_with_nft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-with-nft $<TARGET_FILE:fuzz_network_policy>
           ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/network_policy)
  set_tests_properties(fuzz_network_policy_with_nft PROPERTIES LABELS fuzz TIMEOUT 240 SKIP_RETURN_CODE 77)
  test_settings(fuzz_network_policy_with_nft REQUIRES nftables)
endif()
