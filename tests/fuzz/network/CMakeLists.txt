# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cni LINK network INCLUDE ${PROJECT_SOURCE_DIR}/network
  TARGETS network/pods/cni/format.c)
oarsman_fuzzer(fuzz_firewall_listing SOURCES ${PROJECT_SOURCE_DIR}/commands/diagnose/ruleset.c LINK network
  INCLUDE ${PROJECT_SOURCE_DIR}/network ${PROJECT_SOURCE_DIR}/commands
  TARGETS commands/diagnose/ruleset.c network/pods/bridge/forward_rules.c)
oarsman_fuzzer(fuzz_drop_log LINK network TARGETS network/policy/kernel/drop_parse.c)
