# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_provider_response LINK agent_credentials rt_images INCLUDE ${PROJECT_SOURCE_DIR}/agent/sources/credentials
  TARGETS agent/sources/credentials/provider_response.c)
