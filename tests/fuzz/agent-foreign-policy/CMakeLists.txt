# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_foreign_policy LINK network_foreign_policy INCLUDE ${PROJECT_SOURCE_DIR}/network/foreign_policy
  TARGETS network/foreign_policy/calico_selector.c network/foreign_policy/kinds.h
          network/foreign_policy/labels.c network/foreign_policy/match.c)
