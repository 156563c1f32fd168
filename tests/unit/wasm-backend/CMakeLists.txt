# SPDX-License-Identifier: Apache-2.0
set(private ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/backends/wasm)
foreach(stem argv guest_settings spec spin_placement)
  oarsman_unit_test(test_${stem} LINK rt_wasm rt_bundle base_json wasm_host_parts INCLUDE ${private})
endforeach()
oarsman_unit_test(test_spin_search SOURCES ../wasm-artifact/tree.c LINK rt_wasm rt_bundle
  INCLUDE ${private} ${CMAKE_CURRENT_SOURCE_DIR}/../wasm-artifact)
if(TARGET test_spec_wasm-backend)
  target_compile_definitions(test_spec_wasm-backend PRIVATE GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
else()
  target_compile_definitions(test_spec PRIVATE GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
endif()
