# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(agent_cri_server
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES cri.c cri_containers.c cri_events.c cri_exec.c cri_images.c cri_sandboxes.c cri_stats.c cri_stop.c
  LINK agent_config base_grpc
  LINK_PRIVATE rt_cri_api agent_credentials agent_cgroups agent_instance agent_runtime agent_kubelet_api rt_cgroup rt_images rt_init network rt_oci rt_sandbox rt_container PkgConfig::GNUTLS)
