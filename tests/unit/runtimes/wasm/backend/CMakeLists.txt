# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/wasm/backend)
foreach(stem argv guest_settings wasm_spec spin_placement)
  oarsman_unit_test(test_${stem} LINK rt_wasm_backend rt_bundle base_json wasm_host_parts INCLUDE ${private})
endforeach()
oarsman_unit_test(test_spin_search SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/runtimes/wasm/artifact/tree.c LINK rt_wasm_backend rt_bundle
  INCLUDE ${private} ${PROJECT_SOURCE_DIR}/tests/unit/runtimes/wasm/artifact)
target_compile_definitions(test_wasm_spec PRIVATE GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
