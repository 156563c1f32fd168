# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_connection_operand LINK network_connection network INCLUDE ${PROJECT_SOURCE_DIR}/network/connection
  TARGETS network/connection/operand.c)
