# SPDX-License-Identifier: Apache-2.0
foreach(stem outer_claim projected_pem volume volume_contents volume_payload volume_task)
  oarsman_unit_test(test_${stem} LINK agent_volume INCLUDE ${PROJECT_SOURCE_DIR}/agent/storage/volume)
endforeach()
oarsman_unit_test(test_programs SOURCES ${PROJECT_SOURCE_DIR}/agent/storage/volume_manager/programs.c LINK base_io agent_volume agent_pod
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/storage/volume ${PROJECT_SOURCE_DIR}/agent/storage/volume_manager)
