# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_dns_records INCLUDE ${PROJECT_SOURCE_DIR}/agent/network/offline_dns LINK agent_offline_dns rt_network)
