# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_probe_answer INCLUDE ${PROJECT_SOURCE_DIR}/agent/prober LINK agent_prober_process
  TARGETS agent/prober/process/http1.c agent/prober/process/http2.c agent/prober/request.c agent/prober/url.c)
oarsman_fuzzer(fuzz_prober_reports INCLUDE ${PROJECT_SOURCE_DIR}/agent/prober
  LINK agent_prober -Wl,--wrap=proc_start,--wrap=dial_start,--wrap=dial_stop
  TARGETS agent/prober/prober_call.c agent/prober/prober_process.c)
