# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cri_stream INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/cri LINK rt_cri_stream
  TARGETS runtimes/cri/stream_protocol.c)
