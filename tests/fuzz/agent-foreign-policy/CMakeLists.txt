# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_foreign_policy LINK agent_foreign_policy INCLUDE ${PROJECT_SOURCE_DIR}/agent/network/foreign_policy
  TARGETS agent/network/foreign_policy/calico_selector.c agent/network/foreign_policy/kinds.h
          agent/network/foreign_policy/labels.c agent/network/foreign_policy/match.c)
