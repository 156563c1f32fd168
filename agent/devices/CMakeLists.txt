# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_devices
  SOURCES claims.c drivers.c grants.c health.c messages.c plugins.c pod_resources.c store.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_plugins agent_pod_headers k8s_client k8s_types
  LINK_PRIVATE agent_decide base_grpc base_http base_json base_state_file)
