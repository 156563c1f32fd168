# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_hosts_toml LINK rt_image base INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image
  TARGETS runtimes/lib/image/registry/hosts_file.c runtimes/lib/image/registry/toml.c)

pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
set(replaced start cancel status url body header header_all date_s)
list(TRANSFORM replaced PREPEND -Wl,--wrap=http_call_)
oarsman_fuzzer(fuzz_registry INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image
  LINK rt_image rt_digest base_io PkgConfig::CURL ${replaced} -Wl,--wrap=hosts_load,--wrap=loop_timer_start
  TARGETS runtimes/lib/image/registry/registry*.c runtimes/lib/image/registry/download.c
    runtimes/lib/image/registry/fetch.c runtimes/lib/image/registry/fetch_doc.c)
