# SPDX-License-Identifier: Apache-2.0
# The CRI server in agent/server/cri_server uses these messages too.
oarsman_component(rt_cri_api
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/cri_api/include
  SOURCES cri_api/messages.c
  LINK base_protobuf)

oarsman_component(rt_cri_stream
  SOURCES stream.c stream_protocol.c
  LINK base_io base_json base_spdy rt_contract)

oarsman_component(rt_cri
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES cache.c client.c containers.c exec.c grants.c images.c kubelet_records.c monitor.c pod_cgroup.c sandboxes.c
    stats.c task.c translate_request.c translate_response.c
  LINK rt_contract
  LINK_PRIVATE base_grpc base_http base_state_file rt_cgroup rt_cri_api rt_cri_stream rt_images_digest rt_images_names rt_operation)
