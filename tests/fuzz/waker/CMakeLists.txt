# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_waker INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/waker
  LINK rt_waker -Wl,--wrap=socket,--wrap=connect,--wrap=pread64,--wrap=waker_read_value
  TARGETS runtimes/lib/waker/connections.c runtimes/lib/waker/packet.c
          runtimes/lib/waker/prefetch.c runtimes/lib/waker/tasks.c)
