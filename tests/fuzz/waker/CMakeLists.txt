# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_waker INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/waker
  LINK rt_waker -Wl,--wrap=socket,--wrap=connect,--wrap=pread64,--wrap=waker_read_value
  TARGETS runtimes/containers/waker/connections.c runtimes/containers/waker/packet.c
          runtimes/containers/waker/prefetch.c runtimes/containers/waker/tasks.c)
