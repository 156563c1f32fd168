# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_causes SOURCES ${PROJECT_SOURCE_DIR}/commands/diagnose/causes.c INCLUDE ${PROJECT_SOURCE_DIR}/commands LINK k8s_types base base_yaml)
set(commands ${PROJECT_SOURCE_DIR}/commands)
oarsman_unit_test(test_command SOURCES ${commands}/command.c ${commands}/terminal.c INCLUDE ${commands} LINK agent_config rt_contract)
oarsman_unit_test(test_preflight SOURCES ${commands}/join/preflight.c INCLUDE ${commands}
  LINK agent_config agent_machine_info agent_node_status agent_pki k8s_types base_yaml rt_cgroup)
oarsman_unit_test(test_join_network SOURCES ${commands}/join/network.c ${commands}/join/probe.c INCLUDE ${commands}
  LINK agent_config agent_decide k8s_client base_io)
oarsman_unit_test(test_service_flags SOURCES ${commands}/service_flags.c INCLUDE ${commands} LINK base)
oarsman_unit_test(test_firewall SOURCES ${commands}/diagnose/firewall.c ${commands}/diagnose/ruleset.c INCLUDE ${commands} LINK base_io)
oarsman_unit_test(test_join_parsers LINK commands_parsers)
oarsman_unit_test(test_ruleset SOURCES ${commands}/diagnose/ruleset.c INCLUDE ${commands} LINK base)
oarsman_unit_test(test_former LINK agent_leftovers)
oarsman_unit_test(test_join_advice SOURCES ${commands}/join/advice.c INCLUDE ${commands} LINK agent_translate base_json)
oarsman_unit_test(test_former_options LINK commands_parsers)
oarsman_unit_test(test_registries LINK commands_parsers rt_images base_http INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
oarsman_unit_test(test_replace_plan LINK commands_parsers)
