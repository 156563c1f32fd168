# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
oarsman_component(agent_kubelet_api
  SOURCES server.c routes.c healthz.c container_logs.c streaming.c auth.c client_certificate.c usage.c pages.c summary.c cpu_rate.c system_logs.c webhook.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_httpd agent_logs agent_streams k8s_client rt_contract rt_sandbox
  LINK_PRIVATE agent_config agent_machine_info agent_volume base_certificate k8s_types rt_oci PkgConfig::GNUTLS PkgConfig::ISAL)
