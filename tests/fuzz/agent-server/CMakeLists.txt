# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_fuzzer(fuzz_client_certificate INCLUDE ${PROJECT_SOURCE_DIR}/agent/server
  LINK agent_server base_certificate PkgConfig::GNUTLS -Wl,--wrap=httpd_request_certificate
  TARGETS agent/server/client_certificate.c base/certificate/subject.c)
oarsman_fuzzer(fuzz_kubelet_api INCLUDE ${PROJECT_SOURCE_DIR}/agent/server ${PROJECT_SOURCE_DIR}/agent/proxy
  LINK agent_server agent_proxy rt_network base_certificate k8s_types PkgConfig::GNUTLS
    -Wl,--wrap=httpd_listen,--wrap=route_find,--wrap=k8s_client_loop,--wrap=k8s_call_start,--wrap=k8s_call_cancel
  TARGETS base/httpd/*.c agent/server/auth.c agent/server/healthz.c agent/server/server.c agent/server/webhook.c
    agent/proxy/health.c k8s-api/include/k8s/*_review.h)
