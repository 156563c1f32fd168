# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_connection_operand LINK agent_connection rt_network INCLUDE ${PROJECT_SOURCE_DIR}/agent/network/connection
  TARGETS agent/network/connection/operand.c)
