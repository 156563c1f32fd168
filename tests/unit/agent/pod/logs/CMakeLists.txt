# SPDX-License-Identifier: Apache-2.0
foreach(stem deleted_logs log_options log_reader log_record log_stream log_tail)
  oarsman_unit_test(test_${stem} LINK agent_logs INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/logs)
endforeach()
