# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_stall_meter SOURCES stall_meter.c LINK base)

# agent_probe: schedules and verdicts, over any loop and any implementation of checks. agent_check: the real checks.
oarsman_component(agent_probe
  SOURCES early_check.c hooks.c port_watch.c probes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_pod_headers
  LINK_PRIVATE agent_stall_meter)

pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
# What the agent and the prober share.
oarsman_component(agent_check_common
  SOURCES check_result.c prober_protocol.c punycode.c request.c url.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_protobuf k8s_types)

oarsman_component(agent_check
  SOURCES check.c check_grpc.c check_http.c dial.c port_lookup.c prober_call.c prober_process.c
  LINK agent_check_common base_io agent_environment rt_contract)

# This part reads what pods send, and runs only in the confined process.
oarsman_component(agent_prober
  SOURCES http1.c http2.c transport.c prober/grpc.c prober/http.c prober/main.c prober/server.c prober/suspect.c
  LINK agent_check_common base_io base_grpc
  LINK_PRIVATE agent_stall_meter base_certificate rt_confine PkgConfig::GNUTLS PkgConfig::NGHTTP2 PkgConfig::ZLIB)
