# SPDX-License-Identifier: Apache-2.0
oarsman_component(commands_virtual_node
  SOURCES container.c init.c pod_network.c root.c settings.c virtual_node.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config
  LINK_PRIVATE agent_daemon agent_machine_info agent_translate base_json network)
