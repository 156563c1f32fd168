# SPDX-License-Identifier: Apache-2.0
# Images of WebAssembly in all their forms, out of a real registry. Root, docker-registry, Python 3; as tests/integration/image.
oarsman_program(wasm_artifact_tool
  SOURCES wasm_artifact_tool.c
  LINK rt_wasm_artifact rt_bundle rt_images base_io)
target_include_directories(wasm_artifact_tool PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/wasm/artifact)
set_target_properties(wasm_artifact_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME test_wasm_artifacts
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_wasm_artifacts.py $<TARGET_FILE:image_tool>
    $<TARGET_FILE:oarsman-unpack> $<TARGET_FILE:wasm_artifact_tool>)
set_tests_properties(test_wasm_artifacts PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
test_settings(test_wasm_artifacts TIER ci NEEDS guests)
