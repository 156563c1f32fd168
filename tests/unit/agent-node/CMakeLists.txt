# SPDX-License-Identifier: Apache-2.0
foreach(stem addresses annotations facts facts_parse image_policy labels memory node_images oom_watcher resources status taints version)
  oarsman_unit_test(test_node_${stem} LINK agent_node agent_config INCLUDE ${PROJECT_SOURCE_DIR}/agent/node)
endforeach()
oarsman_unit_test(test_node_image_collector LINK agent_node agent_config rt_fake INCLUDE ${PROJECT_SOURCE_DIR}/agent/node)
