# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_proxy_plan INCLUDE ${PROJECT_SOURCE_DIR}/network/services LINK network_services network)
oarsman_unit_test(test_proxy_queue INCLUDE ${PROJECT_SOURCE_DIR}/network/services LINK network_services network)
oarsman_unit_test(test_proxy_metrics INCLUDE ${PROJECT_SOURCE_DIR}/network/services LINK network_services network)
