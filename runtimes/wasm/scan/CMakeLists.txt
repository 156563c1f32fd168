# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_wasm_scan
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES entry_paths.c kind.c offered.c scan.c
  LINK base rt_contract)
