# SPDX-License-Identifier: Apache-2.0
# oarsman-wasm is linked statically: a guest's process starts in half the time, and shares all of its code with the
# others. It consists of parts of this tree and static libraries of the distribution.
include(${PROJECT_SOURCE_DIR}/runtimes/wasm/engine/engine.cmake)

# Parts that need no engine, for tests and fuzzers, too.
oarsman_component(wasm_host_parts
  SOURCES bundle.c devices.c listen.c outbound.c permissions.c view.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK base base_io base_json rt_contract rt_init rt_wasm_application rt_wasm_scan rt_engine)

pkg_check_modules(WASM_SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
add_executable(wasm_filters_make filters_make.c)
target_link_libraries(wasm_filters_make PRIVATE PkgConfig::WASM_SECCOMP oarsman_flags)
set_target_properties(wasm_filters_make PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
add_custom_command(OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/filters.c
  COMMAND wasm_filters_make ${CMAKE_CURRENT_BINARY_DIR}/filters.c DEPENDS wasm_filters_make VERBATIM)
oarsman_component(wasm_host_filters
  SOURCES ${CMAKE_CURRENT_BINARY_DIR}/filters.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR})

if(NOT TARGET wasm_engine_host)
  return()
endif()

find_library(YAJL_STATIC yajl_s REQUIRED)
find_library(UV_STATIC NAMES uv_a libuv.a REQUIRED)
set(parts base base_io base_json rt_cgroup rt_contract rt_wasm_application rt_wasm_scan rt_init wasm_host_filters wasm_host_parts)
set(objects)
foreach(part ${parts})
  list(APPEND objects $<TARGET_OBJECTS:${part}>)
endforeach()
add_library(wasm_host_static STATIC ${objects}) # the linker takes only what is used

function(wasm_host_program name with_databases)
  oarsman_program(${name}
    SOURCES confine.c create.c databases.c doorkeeper.c engine.c guest.c main.c module.c triggers.c
    LINK rt_engine wasm_engine_config)
  foreach(part ${parts})
    target_include_directories(${name} PRIVATE $<TARGET_PROPERTY:${part},INTERFACE_INCLUDE_DIRECTORIES>)
  endforeach()
  target_compile_definitions(${name} PRIVATE WITH_DATABASES=${with_databases})
  target_link_options(${name} PRIVATE ${OARSMAN_LINK_STATIC})
  target_link_libraries(${name} PRIVATE wasm_host_static wasm_engine_host ${YAJL_STATIC} ${UV_STATIC} ${CGROUP_STATIC})
endfunction()

wasm_host_program(oarsman-wasm 0)
wasm_host_program(oarsman-wasm-db 1)
add_dependencies(oarsman-wasm oarsman-wasm-db)
