# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_connection_operand INCLUDE ${PROJECT_SOURCE_DIR}/network/connection
  LINK network_connection network)
