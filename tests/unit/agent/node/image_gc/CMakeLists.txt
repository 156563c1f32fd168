# SPDX-License-Identifier: Apache-2.0
foreach(stem collector policy)
  oarsman_unit_test(test_image_gc_${stem} LINK agent_image_gc agent_config rt_fake INCLUDE ${PROJECT_SOURCE_DIR}/agent/node/image_gc)
endforeach()
