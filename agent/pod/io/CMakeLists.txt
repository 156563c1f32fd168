# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(agent_io
  SOURCES cluster.c files.c links.c log_grace.c log_retention.c sockets.c store.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_pod k8s_client
  LINK_PRIVATE agent_config agent_events agent_logs PkgConfig::ZLIB base_state_file)
