# SPDX-License-Identifier: Apache-2.0
# Root, and the engine: without it there is no compiler to test.
if(NOT TARGET oarsman-wasm-compile)
  return()
endif()
set(private ${PROJECT_SOURCE_DIR}/runtimes/wasm/cache)

add_library(wasm_cache_world STATIC world.c)
target_include_directories(wasm_cache_world PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/runtimes/wasm/include)
target_link_libraries(wasm_cache_world PUBLIC rt_cgroup base_io fact PRIVATE oarsman_flags)
target_compile_definitions(wasm_cache_world PRIVATE COMPILE="$<TARGET_FILE:oarsman-wasm-compile>")
add_dependencies(wasm_cache_world oarsman-wasm-compile)

set(parts cache refused)
if(NOT OARSMAN_SANITIZE) # a compiler with sanitizers has no filter of system calls
  list(APPEND parts confined)
endif()
foreach(part ${parts})
  oarsman_unit_test(test_wasm_${part} LINK wasm_cache_world rt_wasm_cache)
endforeach()

# The component once more, with its effects reaching the test.
get_target_property(cache_sources rt_wasm_cache SOURCES)
list(TRANSFORM cache_sources PREPEND ${private}/)
oarsman_unit_test(test_wasm_cache_crash SOURCES ${cache_sources} INCLUDE ${private}
  LINK wasm_cache_world rt_bundle rt_wasm_description rt_wasm_scan rt_images_digest base_json base_state_file)
target_compile_definitions(test_wasm_cache_crash PRIVATE OARSMAN_CRASH_POINTS)

foreach(part ${parts} cache_crash)
  set_tests_properties(test_wasm_${part} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
  test_settings(test_wasm_${part} TIER ci NEEDS guests)
endforeach()
# Rust aborts when the compiler reaches its memory limit, which this test provokes.
test_settings(test_wasm_refused CRASHES "oarsman-wasm-co SIGABRT")
