# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_refs
  SOURCES accounts.c claim.c kept.c refs_api.c refs_static.c token.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_credentials agent_pod_headers k8s_client
  LINK_PRIVATE agent_csi agent_pod_io)
