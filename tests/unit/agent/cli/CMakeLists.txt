# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_causes SOURCES ${PROJECT_SOURCE_DIR}/agent/cli/causes.c INCLUDE ${PROJECT_SOURCE_DIR}/agent/cli LINK k8s_types base base_yaml)
set(cli ${PROJECT_SOURCE_DIR}/agent/cli)
oarsman_unit_test(test_command SOURCES ${cli}/command.c ${cli}/terminal.c INCLUDE ${cli} LINK agent_config rt_contract)
oarsman_unit_test(test_preflight SOURCES ${cli}/join/preflight.c INCLUDE ${cli}
  LINK agent_config agent_machine agent_node agent_pki k8s_types base_yaml rt_cgroup)
oarsman_unit_test(test_join_network SOURCES ${cli}/join/network.c ${cli}/join/probe.c INCLUDE ${cli}
  LINK agent_config agent_decide k8s_client base_io)
oarsman_unit_test(test_service_flags SOURCES ${cli}/service_flags.c INCLUDE ${cli} LINK base)
oarsman_unit_test(test_firewall SOURCES ${cli}/firewall.c ${cli}/ruleset.c INCLUDE ${cli} LINK base_io)
oarsman_unit_test(test_join_parsers LINK agent_join_parsers)
oarsman_unit_test(test_ruleset SOURCES ${cli}/ruleset.c INCLUDE ${cli} LINK base)
oarsman_unit_test(test_former LINK agent_leftovers)
oarsman_unit_test(test_join_advice SOURCES ${cli}/join/advice.c INCLUDE ${cli} LINK agent_translate base_json)
oarsman_unit_test(test_former_options LINK agent_join_parsers)
oarsman_unit_test(test_registries LINK agent_join_parsers rt_image base_http INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image)
oarsman_unit_test(test_replace_plan LINK agent_join_parsers)
