# SPDX-License-Identifier: Apache-2.0
foreach(stem addresses annotations labels node_images resources status taints template version)
  oarsman_unit_test(test_node_${stem} LINK agent_node_status agent_config INCLUDE ${PROJECT_SOURCE_DIR}/agent/node/node_status)
endforeach()
