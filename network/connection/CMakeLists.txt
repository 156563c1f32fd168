# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_connection
  SOURCES connection.c frontend.c host.c leg.c operand.c resolve.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base
  LINK_PRIVATE agent_manager network_policy network_services network_routes k8s_client network)
