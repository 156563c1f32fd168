# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_log_record LINK agent_logs INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/logs
  TARGETS agent/pod/logs/log_text.c)
oarsman_fuzzer(fuzz_log_options LINK agent_logs
  TARGETS agent/pod/logs/log_options.c)
oarsman_fuzzer(fuzz_log_file LINK agent_logs agent_io base_json INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/logs
  TARGETS agent/pod/logs/log_options.c agent/pod/logs/log_reader.c agent/pod/logs/log_text.c)
