# SPDX-License-Identifier: Apache-2.0
# oarsman-wasm with real guests. Root; clang with wasi-libc, npm; conmon; podman.
if(NOT TARGET oarsman-wasm OR NOT TARGET oarsman)
  return()
endif()

oarsman_program(wasm_serve_tool
  SOURCES serve_tool.c
  LINK wasm_host_parts base wasm_engine_host)
target_include_directories(wasm_serve_tool PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/wasm/oarsman-wasm
  ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/wasm/engine/include)
set_target_properties(wasm_serve_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(part confinement ends files life network serving sleeping standalone stores supervised)
  add_test(NAME test_wasm_host_${part}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_wasm_host.py $<TARGET_FILE:oarsman-wasm>
      $<TARGET_FILE:oarsman> $<TARGET_FILE:wasm_serve_tool> ${part})
  set_tests_properties(test_wasm_host_${part} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
  test_settings(test_wasm_host_${part} TIER ci NEEDS guests REQUIRES wasm)
endforeach()
add_test(NAME test_wasm_host_launcher
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_wasm_host.py $<TARGET_FILE:oarsman-wasm>
    $<TARGET_FILE:oarsman> $<TARGET_FILE:wasm_serve_tool> supervised)
set_tests_properties(test_wasm_host_launcher PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT SUPERVISOR=${CMAKE_BINARY_DIR}/bin/oarsman-run)
test_settings(test_wasm_host_launcher TIER ci NEEDS guests REQUIRES wasm)
