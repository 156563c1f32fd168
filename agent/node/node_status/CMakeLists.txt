# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_node_status
  SOURCES addresses.c labels.c lease.c node.c publish.c registration.c resources.c status.c template.c version.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io k8s_types k8s_client agent_config agent_devices agent_machine_info rt_contract
  LINK_PRIVATE agent_events m)
