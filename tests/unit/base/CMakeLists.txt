# SPDX-License-Identifier: Apache-2.0
foreach(stem arena backoff buf cidr duration_parse err fair_queue fair_share map mem metrics now path_tree rate_limit str text)
  oarsman_unit_test(test_${stem} LINK base)
endforeach()
foreach(stem clock clock_replaced crash_log fiber file isolate local_addresses log loop mount_table pass path proc stored_file unix_socket worker)
  oarsman_unit_test(test_${stem} LINK base_io)
endforeach()
pkg_check_modules(YAJL REQUIRED IMPORTED_TARGET yajl)
oarsman_unit_test(test_log_json LINK base_io PkgConfig::YAJL INCLUDE ${PROJECT_SOURCE_DIR}/base/src)
oarsman_unit_test(test_state_file LINK base_state_file)

# The crash points are off in ordinary builds: this test brings its own effect.c, with them on.
oarsman_unit_test(test_effect SOURCES ${PROJECT_SOURCE_DIR}/base/src/effect.c LINK base_io)
target_compile_definitions(test_effect PRIVATE OARSMAN_CRASH_POINTS)

oarsman_unit_test(test_http_proxy LINK base_http INCLUDE ${PROJECT_SOURCE_DIR}/base/http)
oarsman_unit_test(test_http_system_cas LINK base_http INCLUDE ${PROJECT_SOURCE_DIR}/base/http)
oarsman_unit_test(test_dir_watch LINK base_io)
target_link_options(test_dir_watch PRIVATE -Wl,--wrap=inotify_init1,--wrap=inotify_add_watch)
oarsman_unit_test(test_path_measure LINK base_io)
target_link_options(test_path_measure PRIVATE -Wl,--wrap=statx)
oarsman_unit_test(test_program LINK base_io)
target_link_options(test_program PRIVATE -Wl,--wrap=access)
