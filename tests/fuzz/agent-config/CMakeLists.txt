# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_config_document LINK agent_config
  TARGETS agent/config/document.c agent/config/validate.c agent/config/value.c)
