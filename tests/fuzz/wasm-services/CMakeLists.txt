# SPDX-License-Identifier: Apache-2.0
# This fuzzer needs Rust and a minute to build, so it exists only in the build with libFuzzer.
if(NOT OARSMAN_FUZZ)
  add_library(fuzz_spin_services_entry OBJECT fuzz_spin_services.c) # clang-tidy needs its compile command.
  target_include_directories(fuzz_spin_services_entry PRIVATE ..)
  target_link_libraries(fuzz_spin_services_entry PRIVATE oarsman_flags)
  return()
endif()
execute_process(COMMAND ${PROJECT_SOURCE_DIR}/runtimes/wasm/engine/build check RESULT_VARIABLE no_rust OUTPUT_QUIET)
if(no_rust)
  return()
endif()

# With an explicit target, cargo leaves build scripts without the instrumentation, which they could not link.
set(triple ${CMAKE_SYSTEM_PROCESSOR}-unknown-linux-gnu)
set(library ${CMAKE_CURRENT_BINARY_DIR}/${triple}/debug/libfuzz_spin_services.a)
set(flags level=4 inline-8bit-counters pc-table trace-compares)
list(TRANSFORM flags PREPEND -Cllvm-args=-sanitizer-coverage-)
list(JOIN flags " " flags)
add_custom_target(spin_services_library BYPRODUCTS ${library} VERBATIM
  COMMAND ${CMAKE_COMMAND} -E env "RUSTFLAGS=-Cpasses=sancov-module ${flags}"
    cargo build --quiet --locked --target ${triple} --target-dir ${CMAKE_CURRENT_BINARY_DIR}
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})

set(host runtimes/wasm/engine/host/src)
oarsman_fuzzer(fuzz_spin_services LINK ${library}
  TARGETS ${host}/brokers/mqtt.rs ${host}/databases/postgres_decode.rs ${host}/serve/wagi.rs ${host}/trace/context.rs)
add_dependencies(fuzz_spin_services spin_services_library)
