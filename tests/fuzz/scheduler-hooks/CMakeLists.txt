# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_prioritize LINK hooks
  TARGETS scheduler-hooks/admission.c scheduler-hooks/score.c scheduler-hooks/hooks/*.c)
