# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_remotedialer INCLUDE ${PROJECT_SOURCE_DIR}/agent/cluster/k3s_tunnel
  LINK agent_k3s_tunnel agent_streams -Wl,--wrap=socket,--wrap=connect
  TARGETS agent/cluster/k3s_tunnel/multiplexer.c agent/cluster/k3s_tunnel/remotedialer.c)
