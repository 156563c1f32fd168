# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_probe_answer INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/probe LINK agent_prober
  TARGETS agent/pod/probe/http1.c agent/pod/probe/http2.c agent/pod/probe/request.c agent/pod/probe/url.c)
oarsman_fuzzer(fuzz_prober_reports INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/probe
  LINK agent_check -Wl,--wrap=proc_start,--wrap=dial_start,--wrap=dial_stop
  TARGETS agent/pod/probe/prober_call.c agent/pod/probe/prober_process.c)
