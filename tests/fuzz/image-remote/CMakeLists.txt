# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_hosts_toml LINK rt_image base INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image
  TARGETS runtimes/lib/image/registry/hosts_file.c runtimes/lib/image/registry/toml.c)

pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
set(replaced start cancel status url body header header_all date_s)
list(TRANSFORM replaced PREPEND -Wl,--wrap=http_call_)
set(client challenge download exchange failures fetch fiber login registry request route status token url window)
list(TRANSFORM client REPLACE "(.+)" "runtimes/programs/oarsman-pull/\\1.c")
oarsman_fuzzer(fuzz_registry
  LINK rt_puller rt_digest PkgConfig::CURL ${replaced} -Wl,--wrap=loop_timer_start
  TARGETS ${client})

oarsman_fuzzer(fuzz_puller_channel INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/image
  LINK rt_image rt_image_fields base_io base_http -Wl,--wrap=proc_start,--wrap=proc_kill,--wrap=http_system_cas_open
  TARGETS runtimes/lib/image/registry/puller.c runtimes/lib/image/registry/fetch.c
    runtimes/lib/image/registry/fetch_doc.c)

oarsman_fuzzer(fuzz_image_fields LINK rt_image_fields
  TARGETS runtimes/lib/image/manifest/fields.c runtimes/lib/image/wire/wire.c)
