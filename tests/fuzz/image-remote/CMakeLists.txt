# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_hosts_toml LINK rt_image base INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image)
