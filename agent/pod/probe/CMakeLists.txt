# SPDX-License-Identifier: Apache-2.0
# agent_probe: schedules and verdicts, over any loop and any implementation of checks. agent_check: the real checks.
oarsman_component(agent_probe
  SOURCES early_check.c hooks.c port_watch.c probes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_pod_headers)

pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
oarsman_component(agent_check
  SOURCES check.c check_grpc.c check_http.c dial.c http1.c http2.c port_lookup.c punycode.c request.c transport.c url.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io base_grpc base_http agent_environment k8s_types rt_contract
  LINK_PRIVATE base_certificate PkgConfig::GNUTLS PkgConfig::NGHTTP2)
