# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_virtual_node LINK agent_virtual_node INCLUDE ${PROJECT_SOURCE_DIR}/agent/cli/virtual_node)
oarsman_unit_test(test_pod_network LINK agent_virtual_node INCLUDE ${PROJECT_SOURCE_DIR}/agent/cli/virtual_node)
