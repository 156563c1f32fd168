# SPDX-License-Identifier: Apache-2.0
foreach(stem credentials node_file provider_config)
  oarsman_unit_test(test_${stem} LINK agent_credentials rt_images base_io INCLUDE ${PROJECT_SOURCE_DIR}/agent/sources/credentials)
endforeach()
