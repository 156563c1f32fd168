# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_run_config SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/programs/oarsman-run/config.c
  LINK rt_init rt_bundle rt_cgroup base_io base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/programs/oarsman-run)
