# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_health LINK agent_health INCLUDE ${PROJECT_SOURCE_DIR}/agent/machine/health)
oarsman_unit_test(test_service_manager LINK agent_health)
oarsman_unit_test(test_blockers LINK agent_health INCLUDE ${PROJECT_SOURCE_DIR}/agent/machine/health)
