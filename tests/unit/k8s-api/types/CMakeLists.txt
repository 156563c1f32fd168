# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(YAJL REQUIRED IMPORTED_TARGET yajl) # an independent reader, to compare with
foreach(stem duration int_or_string kinds list object pod_index quantity time watch_event)
  oarsman_unit_test(test_${stem} SOURCES golden.c LINK k8s_types PkgConfig::YAJL)
endforeach()
