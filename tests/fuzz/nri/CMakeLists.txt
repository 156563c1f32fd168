# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_nri LINK rt_nri INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/nri
  TARGETS runtimes/containers/nri/adjustment.c runtimes/containers/nri/merge.c runtimes/containers/nri/messages.c runtimes/containers/nri/mux.c
    runtimes/containers/nri/resources.c runtimes/containers/nri/spec.c)
