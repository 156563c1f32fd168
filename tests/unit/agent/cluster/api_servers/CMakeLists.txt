# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_server_list INCLUDE ${PROJECT_SOURCE_DIR}/agent/cluster/api_servers LINK agent_api_servers)
