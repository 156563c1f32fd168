# SPDX-License-Identifier: Apache-2.0
oarsman_component(base_state_file
  SOURCES state_file.c write_retry.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  LINK base base_io
  LINK_PRIVATE base_json)
