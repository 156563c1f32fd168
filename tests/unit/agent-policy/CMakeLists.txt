# SPDX-License-Identifier: Apache-2.0
foreach(part gate plan)
  oarsman_unit_test(test_policy_${part} LINK agent_policy rt_network
    INCLUDE ${PROJECT_SOURCE_DIR}/agent/policy ${PROJECT_SOURCE_DIR}/runtimes/lib/network)
endforeach()
