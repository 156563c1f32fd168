# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_foreign_match INCLUDE ${PROJECT_SOURCE_DIR}/network/foreign_policy LINK network_foreign_policy)
