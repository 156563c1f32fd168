# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_routes_plan INCLUDE ${PROJECT_SOURCE_DIR}/network/routes LINK network_routes network)
oarsman_unit_test(test_routes_claim INCLUDE ${PROJECT_SOURCE_DIR}/network/routes LINK network_routes network)
oarsman_unit_test(test_routes_verdict INCLUDE ${PROJECT_SOURCE_DIR}/network/routes LINK network_routes network)
