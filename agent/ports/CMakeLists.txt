# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(agent_ports
  SOURCES accounts.c answers.c claim.c cluster.c eviction.c files.c kept.c programs.c refs_api.c refs_static.c runner.c store.c token.c volumes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config agent_credentials agent_host agent_pod agent_server k8s_client
  LINK_PRIVATE agent_csi agent_logs agent_node agent_static agent_probe agent_check agent_events agent_devices agent_volume rt_image rt_oci rt_sandbox PkgConfig::ZLIB)
