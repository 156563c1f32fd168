# SPDX-License-Identifier: Apache-2.0
# The CRI server in agent/cri uses these messages too.
oarsman_component(rt_cri_api
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/api/include
  SOURCES api/messages.c
  LINK base_protobuf)

oarsman_component(rt_cri_stream
  SOURCES stream.c stream_protocol.c
  LINK base_io base_json base_spdy rt_contract)
