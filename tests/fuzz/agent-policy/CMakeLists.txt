# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_network_policy LINK policy_driver
  TARGETS agent/policy/admission.c agent/policy/budget.c agent/policy/compile.c agent/policy/entry.c agent/policy/groups.c
          agent/policy/plan.c agent/policy/pod.c agent/policy/selector.c agent/policy/stored.c agent/policy/update.c
          runtimes/lib/network/policy_commit.c runtimes/lib/network/policy_namespace.c runtimes/lib/network/policy_ranges.c
          runtimes/lib/network/policy_table.c k8s-api/include/k8s/network_policy.h)

if(OARSMAN_SANITIZE AND NOT OARSMAN_FUZZ)
  add_test(NAME fuzz_network_policy_with_nft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-with-nft $<TARGET_FILE:fuzz_network_policy>
           ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/network_policy)
  set_tests_properties(fuzz_network_policy_with_nft PROPERTIES LABELS fuzz TIMEOUT 240 SKIP_RETURN_CODE 77)
endif()
