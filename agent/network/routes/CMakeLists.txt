# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_routes
  SOURCES announce.c peer.c plan.c routes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client
  LINK_PRIVATE base_io rt_network)
