# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_run_config SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/containers/oarsman-run/config.c
  LINK rt_init rt_bundle rt_cgroup base_io base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/containers/oarsman-run
  TARGETS runtimes/containers/oarsman-run/config.c runtimes/containers/init/oci_config.c)
oarsman_fuzzer(fuzz_container_output SOURCES ${PROJECT_SOURCE_DIR}/runtimes/containers/oarsman-run/log.c
  LINK agent_logs rt_init rt_bundle rt_cgroup base_io base_json base
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/oarsman-run ${PROJECT_SOURCE_DIR}/agent/pod/logs
  TARGETS runtimes/containers/oarsman-run/log.c)
oarsman_fuzzer(fuzz_supervisor_reports SOURCES ${PROJECT_SOURCE_DIR}/runtimes/containers/container/reports.c
  LINK base_io base_json base
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/container
  TARGETS runtimes/containers/container/reports.c)
