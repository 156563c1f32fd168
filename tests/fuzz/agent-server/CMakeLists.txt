# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_fuzzer(fuzz_client_certificate INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/kubelet_api
  LINK agent_kubelet_api base_certificate PkgConfig::GNUTLS -Wl,--wrap=httpd_request_certificate
  TARGETS agent/server/kubelet_api/client_certificate.c base/certificate/subject.c)
oarsman_fuzzer(fuzz_kubelet_api INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/kubelet_api ${PROJECT_SOURCE_DIR}/network/services
  LINK agent_kubelet_api network_services network base_certificate k8s_types PkgConfig::GNUTLS
    -Wl,--wrap=httpd_listen,--wrap=route_find,--wrap=k8s_client_loop,--wrap=k8s_call_start,--wrap=k8s_call_cancel
  TARGETS base/httpd/*.c agent/server/kubelet_api/auth.c agent/server/kubelet_api/healthz.c agent/server/kubelet_api/server.c agent/server/kubelet_api/webhook.c
    network/services/health.c k8s-api/include/k8s/*_review.h)
