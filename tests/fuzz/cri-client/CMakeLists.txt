# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cri_response INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/cri LINK rt_cri rt_cri_api
  TARGETS runtimes/cri/translate_response.c)
