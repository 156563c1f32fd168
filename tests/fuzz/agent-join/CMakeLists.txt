# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_join_token LINK agent_join_parsers
  TARGETS agent/cli/join/settings.c agent/cli/join/target.c agent/cli/join/token.c)
oarsman_fuzzer(fuzz_former_process LINK agent_leftovers TARGETS agent/daemon/leftovers/former_decide.c)
oarsman_fuzzer(fuzz_former_files LINK agent_join_parsers rt_image base_http INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image
  TARGETS agent/cli/join/former_options.c agent/cli/join/registries.c agent/cli/join/shell_text.c
    agent/cli/join/replace_plan.c runtimes/lib/image/names/rewrite.c)
