# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_join_token LINK commands_parsers
  TARGETS commands/join/settings.c commands/join/target.c commands/join/token.c)
oarsman_fuzzer(fuzz_former_process LINK agent_leftovers TARGETS agent/daemon/leftovers/former_decide.c)
oarsman_fuzzer(fuzz_former_files LINK commands_parsers rt_images base_http INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images
  TARGETS commands/convert/former_options.c commands/convert/registries.c commands/convert/shell_text.c
    commands/convert/replace_plan.c runtimes/images/names/rewrite.c)
