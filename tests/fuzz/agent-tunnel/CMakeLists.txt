# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_remotedialer INCLUDE ${PROJECT_SOURCE_DIR}/agent/tunnel LINK agent_tunnel)
