# SPDX-License-Identifier: Apache-2.0
# The description of a module: the compiler writes it, the cache reads it.
oarsman_component(rt_wasm_description
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES description.c
  LINK base base_json rt_wasm_scan)

include(${CMAKE_CURRENT_SOURCE_DIR}/../engine/engine.cmake)
if(TARGET wasm_engine_compiler)
  oarsman_program(oarsman-wasm-compile
    SOURCES main.c confine.c
    LINK rt_wasm_description rt_wasm_scan wasm_engine_config wasm_engine_compiler rt_seccomp_self)
endif()
