# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_cni LINK rt_network INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/network
  TARGETS runtimes/lib/network/cni/format.c)
