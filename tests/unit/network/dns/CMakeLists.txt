# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_dns_records INCLUDE ${PROJECT_SOURCE_DIR}/network/dns LINK network_dns network)
