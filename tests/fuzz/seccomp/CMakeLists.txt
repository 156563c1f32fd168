# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_seccomp_profile LINK rt_seccomp
  TARGETS runtimes/containers/seccomp/profile.c)
