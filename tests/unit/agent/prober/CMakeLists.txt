# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_dial LINK agent_prober INCLUDE ${PROJECT_SOURCE_DIR}/agent/prober)
oarsman_unit_test(test_punycode LINK agent_prober INCLUDE ${PROJECT_SOURCE_DIR}/agent/prober)
