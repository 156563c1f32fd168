# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)

# What the agent and the prober's process share.
oarsman_component(agent_prober_common
  SOURCES check_result.c prober_protocol.c punycode.c request.c url.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK agent_probe_stall_meter base base_protobuf k8s_types)

oarsman_component(agent_prober
  SOURCES check.c check_grpc.c check_http.c dial.c port_lookup.c prober_call.c prober_process.c
  LINK agent_prober_common base_io agent_environment rt_contract)

# This part reads what pods send, and runs only in the confined process.
oarsman_component(agent_prober_process
  SOURCES process/grpc.c process/http.c process/http1.c process/http2.c process/main.c process/server.c process/suspect.c
          process/transport.c
  LINK agent_prober_common base_io base_grpc
  LINK_PRIVATE base_certificate base_confine PkgConfig::GNUTLS PkgConfig::NGHTTP2 PkgConfig::ZLIB)
