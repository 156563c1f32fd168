# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_nri LINK rt_nri INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/nri
  TARGETS runtimes/lib/nri/adjustment.c runtimes/lib/nri/merge.c runtimes/lib/nri/messages.c runtimes/lib/nri/mux.c
    runtimes/lib/nri/resources.c runtimes/lib/nri/spec.c)
