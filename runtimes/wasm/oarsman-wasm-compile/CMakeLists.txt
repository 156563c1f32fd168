# SPDX-License-Identifier: Apache-2.0
include(${PROJECT_SOURCE_DIR}/runtimes/wasm/engine/engine.cmake)
if(TARGET wasm_engine_compiler)
  oarsman_program(oarsman-wasm-compile
    SOURCES main.c confine.c
    LINK rt_wasm_description rt_wasm_scan wasm_engine_config wasm_engine_compiler base_confine)
endif()
