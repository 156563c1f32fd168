# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cri_stream INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/backends/cri LINK rt_cri_stream
  TARGETS runtimes/backends/cri/stream_protocol.c)
