# SPDX-License-Identifier: Apache-2.0
# Each test_NAME.py becomes the test test_wasm_spin_NAME.
if(NOT TARGET oarsman-wasm OR NOT TARGET oarsman)
  return()
endif()

find_package(Python3 COMPONENTS Interpreter REQUIRED)
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} test_*.py)
foreach(module ${modules})
  string(REGEX REPLACE "^test_(.*)\\.py$" "\\1" name ${module})
  add_test(NAME test_wasm_spin_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE_DIR:oarsman> ${name})
  set_tests_properties(test_wasm_spin_${name} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
  test_settings(test_wasm_spin_${name} TIER release NEEDS guests spin-guests REQUIRES databases)
endforeach()
test_settings(test_wasm_spin_llm test_wasm_spin_traces test_wasm_spin_variables NEEDS spin-services)
test_settings(test_wasm_spin_databases NEEDS postgresql)
test_settings(test_wasm_spin_triggers NEEDS mosquitto)
test_settings(test_wasm_spin_outbound NEEDS nginx)
