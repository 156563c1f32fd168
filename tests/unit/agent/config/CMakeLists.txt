# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_config LINK agent_config)
foreach(stem distributions document fit help kubelet settings sizing validate value)
  oarsman_unit_test(test_config_${stem} LINK agent_config INCLUDE ${PROJECT_SOURCE_DIR}/agent/config)
endforeach()
