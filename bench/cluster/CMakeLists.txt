# SPDX-License-Identifier: Apache-2.0
# The Go tests of the benchmark, against a scripted API server on loopback.
add_test(NAME bench_podbench COMMAND go test -count=1 . oarsman.dev/tests/measure
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/podbench)
set_tests_properties(bench_podbench PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT "GOFLAGS=-trimpath;GOWORK=off;GOTOOLCHAIN=local;CGO_ENABLED=0")
test_settings(bench_podbench TIER ci)
