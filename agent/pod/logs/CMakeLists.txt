# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_logs
  SOURCES deleted_logs.c log_options.c log_reader.c log_stream.c log_text.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io k8s_types)
