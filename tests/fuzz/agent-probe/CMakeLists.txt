# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_probe_answer INCLUDE ${PROJECT_SOURCE_DIR}/agent/pod/probe LINK agent_check
  TARGETS agent/pod/probe/http1.c agent/pod/probe/http2.c agent/pod/probe/request.c agent/pod/probe/url.c)
