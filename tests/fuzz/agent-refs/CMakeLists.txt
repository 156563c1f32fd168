# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pem_certificates LINK agent_refs agent_environment INCLUDE ${PROJECT_SOURCE_DIR}/agent/refs
  TARGETS agent/refs/pem_certificates.c agent/refs/trust_anchors.c)
