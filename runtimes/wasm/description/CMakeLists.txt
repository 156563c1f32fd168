# SPDX-License-Identifier: Apache-2.0
# The description of a module: the compiler writes it, the cache reads it.
oarsman_component(rt_wasm_description
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES description.c
  LINK base base_json rt_wasm_scan)
