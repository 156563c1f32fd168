# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_api_servers
  SOURCES api_servers.c discovery.c failover.c local_ports.c server_list.c tunnels.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config k8s_client
  LINK_PRIVATE agent_k3s_tunnel base_http base_state_file)
