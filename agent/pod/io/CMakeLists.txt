# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(agent_pod_io
  SOURCES answers.c cluster.c files.c log_retention.c runner.c store.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config agent_host agent_pod agent_server k8s_client
  LINK_PRIVATE agent_csi agent_logs agent_static agent_probe agent_check agent_events agent_eviction agent_devices agent_volume_manager
               rt_image rt_oci rt_sandbox PkgConfig::ZLIB base_state_file)
