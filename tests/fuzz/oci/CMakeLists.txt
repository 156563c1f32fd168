# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_user LINK rt_bundle base
  TARGETS runtimes/containers/bundle/process.c)
oarsman_fuzzer(fuzz_cdi LINK rt_oci base_json rt_seccomp INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/oci
  TARGETS runtimes/containers/oci/cdi.c)
