# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(YAJL REQUIRED IMPORTED_TARGET yajl)
oarsman_program(bench_decode SOURCES bench_decode.c LINK k8s_types base_io PkgConfig::YAJL)
