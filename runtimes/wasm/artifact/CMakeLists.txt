# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_wasm_artifact
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES choose.c merged.c
  LINK base rt_contract
  LINK_PRIVATE base_io rt_bundle rt_images rt_wasm_scan)
