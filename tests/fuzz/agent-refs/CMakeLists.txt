# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pem_certificates LINK agent_refs agent_environment INCLUDE ${PROJECT_SOURCE_DIR}/agent/sources/refs
  TARGETS agent/sources/refs/pem_certificates.c agent/sources/refs/trust_anchors.c)
