# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_probe_answer INCLUDE ${PROJECT_SOURCE_DIR}/agent/probe LINK agent_check
  TARGETS agent/probe/http1.c agent/probe/http2.c agent/probe/request.c agent/probe/url.c)
