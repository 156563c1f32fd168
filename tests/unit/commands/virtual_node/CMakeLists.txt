# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_virtual_node LINK commands_virtual_node INCLUDE ${PROJECT_SOURCE_DIR}/commands/virtual_node)
oarsman_unit_test(test_pod_network LINK commands_virtual_node INCLUDE ${PROJECT_SOURCE_DIR}/commands/virtual_node)
