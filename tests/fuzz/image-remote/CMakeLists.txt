# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_hosts_toml LINK rt_images base INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images
  TARGETS runtimes/images/registry/hosts_file.c runtimes/images/registry/toml.c)

pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
set(replaced start cancel status url body header header_all date_s)
list(TRANSFORM replaced PREPEND -Wl,--wrap=http_call_)
set(client challenge download exchange failures fetch login registry request route status token url window)
list(TRANSFORM client REPLACE "(.+)" "runtimes/images/oarsman-pull/\\1.c")
oarsman_fuzzer(fuzz_registry
  LINK rt_puller rt_images_digest PkgConfig::CURL ${replaced} -Wl,--wrap=loop_timer_start
  TARGETS ${client})

oarsman_fuzzer(fuzz_puller_channel INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images
  LINK rt_images rt_images_fields base_io base_http -Wl,--wrap=proc_start,--wrap=proc_kill,--wrap=http_system_cas_open
  TARGETS runtimes/images/registry/puller.c runtimes/images/registry/fetch.c
    runtimes/images/registry/fetch_doc.c)

oarsman_fuzzer(fuzz_image_fields LINK rt_images_fields
  TARGETS runtimes/images/manifest/fields.c runtimes/images/wire/wire.c)
