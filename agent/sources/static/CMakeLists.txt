# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_static
  SOURCES mirrors.c static_pod.c static_pods.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_pod k8s_client
  LINK_PRIVATE agent_manifest agent_environment base_http)
