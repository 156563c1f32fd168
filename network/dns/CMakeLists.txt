# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_dns
  SOURCES dns_service.c offline_dns.c records.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client
  LINK_PRIVATE base_io network)

# This part parses untrusted packets, so the agent does not link it.
oarsman_component(network_dns_responder
  SOURCES responder/message.c responder/resolve.c responder/zone.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/responder
  LINK base)

oarsman_program(oarsman-dns
  SOURCES responder/main.c responder/server.c
  LINK network_dns_responder base_io base_confine)
