# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cri_response INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/backends/cri LINK rt_cri rt_cri_api
  TARGETS runtimes/backends/cri/translate_response.c)
