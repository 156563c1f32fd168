# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_services
  SOURCES endpoints.c health.c local_endpoints.c metrics.c node_addresses.c plan.c proxy.c queue.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK network_dns k8s_client
  LINK_PRIVATE agent_events base_httpd base_io network)
