# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_pods_api
  SOURCES pod_protobuf.c pod_schema.c pods_api.c served_pod.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE agent_manager base_grpc base_state_file base_yaml)
