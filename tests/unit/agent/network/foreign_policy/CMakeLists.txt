# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_foreign_match INCLUDE ${PROJECT_SOURCE_DIR}/agent/network/foreign_policy LINK agent_foreign_policy)
