# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cni LINK rt_network INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/network
  TARGETS runtimes/lib/network/cni/format.c)
oarsman_fuzzer(fuzz_firewall_listing SOURCES ${PROJECT_SOURCE_DIR}/agent/cli/ruleset.c LINK rt_network
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/network ${PROJECT_SOURCE_DIR}/agent/cli
  TARGETS agent/cli/ruleset.c runtimes/lib/network/bridge/forward_rules.c)
oarsman_fuzzer(fuzz_drop_log LINK rt_network TARGETS runtimes/lib/network/policy/drop_parse.c)
