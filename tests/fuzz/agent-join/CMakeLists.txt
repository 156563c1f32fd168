# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_join_token LINK agent_join_parsers
  TARGETS agent/cli/join/settings.c agent/cli/join/target.c agent/cli/join/token.c)
oarsman_fuzzer(fuzz_former_process LINK agent_leftovers TARGETS agent/daemon/leftovers/former_decide.c)
