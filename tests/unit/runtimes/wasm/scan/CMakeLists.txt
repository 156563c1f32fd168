# SPDX-License-Identifier: Apache-2.0
foreach(stem scan kind scan_entry)
  oarsman_unit_test(test_${stem} SOURCES binary.c LINK rt_wasm_scan)
endforeach()
