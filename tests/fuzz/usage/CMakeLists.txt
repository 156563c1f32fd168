# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_net_dev LINK rt_sandbox
  TARGETS runtimes/containers/sandbox/usage.c)
