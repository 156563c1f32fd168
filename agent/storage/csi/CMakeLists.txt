# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_csi
  SOURCES csi_messages.c drivers.c expand.c migrated.c node_info.c operation.c plan.c targets.c tokens.c vol_data.c volumes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io k8s_types agent_plugins agent_volume
  LINK_PRIVATE agent_events base_grpc base_http k8s_client rt_images_digest base_state_file)
