# SPDX-License-Identifier: Apache-2.0
oarsman_component(base_protobuf
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  SOURCES protobuf.c ttrpc.c
  LINK base base_json)
