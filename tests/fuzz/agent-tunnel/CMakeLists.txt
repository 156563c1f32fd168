# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_remotedialer INCLUDE ${PROJECT_SOURCE_DIR}/agent/tunnel
  LINK agent_tunnel agent_streams -Wl,--wrap=socket,--wrap=connect
  TARGETS agent/tunnel/multiplexer.c agent/tunnel/remotedialer.c)
