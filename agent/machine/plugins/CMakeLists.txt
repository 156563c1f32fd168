# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_plugins
  SOURCES plugins.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE base_grpc base_http k8s_client)
