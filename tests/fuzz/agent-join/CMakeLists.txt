# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_join_token LINK agent_join_parsers
  TARGETS agent/cli/join/settings.c agent/cli/join/target.c agent/cli/join/token.c)
