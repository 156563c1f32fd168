# SPDX-License-Identifier: Apache-2.0
# How every target of the tree is built: language level, warnings, sanitizers, and the three kinds of target.
include_guard()
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
# Assertions stay: they stand for bugs alone, and a bug found by a crash costs a restart.
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g")
set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

add_library(oarsman_flags INTERFACE)
target_compile_definitions(oarsman_flags INTERFACE _GNU_SOURCE _FILE_OFFSET_BITS=64
  OARSMAN_VERSION="${PROJECT_VERSION}" $<$<BOOL:${OARSMAN_CRASH_POINTS}>:OARSMAN_CRASH_POINTS>)
target_compile_options(oarsman_flags INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion -Wstrict-prototypes -Wmissing-prototypes
  -Wvla -Wwrite-strings -Wundef -Wformat=2 -Wno-format-nonliteral -Wimplicit-fallthrough
  -fno-strict-aliasing -fno-common -ffunction-sections -fdata-sections
  $<$<BOOL:${OARSMAN_WERROR}>:-Werror>)
target_link_options(oarsman_flags INTERFACE -Wl,--gc-sections -Wl,-z,relro,-z,now)

# Hardening. _FORTIFY_SOURCE needs optimization, and its wrappers would hide calls from the sanitizers.
target_compile_options(oarsman_flags INTERFACE -fstack-protector-strong)
if(NOT OARSMAN_SANITIZE)
  target_compile_options(oarsman_flags INTERFACE "$<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")
endif()
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64)$")
  target_compile_options(oarsman_flags INTERFACE -fcf-protection=full)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "^(aarch64|arm64)$")
  target_compile_options(oarsman_flags INTERFACE -mbranch-protection=standard)
endif()
include(CheckCCompilerFlag)
check_c_compiler_flag("-Werror -fstack-clash-protection" HAVE_STACK_CLASH_PROTECTION) # clang has it on arm64 since 18
target_compile_options(oarsman_flags INTERFACE $<$<BOOL:${HAVE_STACK_CLASH_PROTECTION}>:-fstack-clash-protection>)
if(NOT OARSMAN_SANITIZE) # UBSan makes the same checks of array indexes, with a report instead of a trap.
  check_c_compiler_flag("-Werror -ftrivial-auto-var-init=zero" HAVE_AUTO_VAR_INIT) # gcc has it since 12, clang since 16
  target_compile_options(oarsman_flags INTERFACE $<$<BOOL:${HAVE_AUTO_VAR_INIT}>:-ftrivial-auto-var-init=zero>
    -fsanitize=$<IF:$<C_COMPILER_ID:GNU>,bounds,array-bounds> -fsanitize-undefined-trap-on-error)
endif()

if(OARSMAN_SANITIZE STREQUAL "address")
  target_compile_options(oarsman_flags INTERFACE -fsanitize=address,undefined -fno-omit-frame-pointer -fno-sanitize-recover=undefined)
  target_link_options(oarsman_flags INTERFACE -fsanitize=address,undefined)
elseif(OARSMAN_SANITIZE STREQUAL "thread")
  target_compile_options(oarsman_flags INTERFACE -fsanitize=thread -fno-omit-frame-pointer)
  target_link_options(oarsman_flags INTERFACE -fsanitize=thread)
endif()
if(OARSMAN_SANITIZE)
  # Instrumented code compiles four times faster without optimization. Only long runs need it.
  if(OARSMAN_FUZZ OR OARSMAN_SANITIZE_OPTIMIZED)
    set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O1 -g1")
  else()
    set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O0 -g1")
  endif()
  if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
    target_link_options(oarsman_flags INTERFACE -fuse-ld=lld)
  endif()
  set(OARSMAN_LINK_STATIC "") # The sanitizers' runtime needs the dynamic loader.
  set(OARSMAN_TEST_WRAPPER ${PROJECT_SOURCE_DIR}/tests/sanitized/fail-on-report)
else()
  set(OARSMAN_LINK_STATIC -static-pie)
  set(CMAKE_C_LINKER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/link)
  set(OARSMAN_TEST_WRAPPER "")
endif()
if(OARSMAN_COVERAGE)
  target_compile_options(oarsman_flags INTERFACE --coverage)
  target_link_options(oarsman_flags INTERFACE --coverage)
endif()
if(OARSMAN_FUZZ)
  # The same programs measure line coverage. They write a profile only if LLVM_PROFILE_FILE names one.
  target_compile_options(oarsman_flags INTERFACE -fsanitize=fuzzer-no-link -fprofile-instr-generate=/dev/null -fcoverage-mapping)
  target_link_options(oarsman_flags INTERFACE -fprofile-instr-generate=/dev/null)
endif()

# Components and programs (not tests) see base/banned.h before their first line.
set(oarsman_banned "SHELL:-include ${CMAKE_CURRENT_LIST_DIR}/../base/include/base/banned.h")

# oarsman_component(NAME SOURCES … PUBLIC_INCLUDE dir LINK …)
# A component exports PUBLIC_INCLUDE alone: a target sees only the headers of what it links, so an include that
# points the wrong way does not compile. Private headers lie beside their sources.
function(oarsman_component name)
  cmake_parse_arguments(A "" "PUBLIC_INCLUDE" "SOURCES;LINK;LINK_PRIVATE" ${ARGN})
  add_library(${name} STATIC ${A_SOURCES})
  if(A_PUBLIC_INCLUDE)
    target_include_directories(${name} PUBLIC ${A_PUBLIC_INCLUDE})
  endif()
  target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_compile_options(${name} PRIVATE ${oarsman_banned})
  target_link_libraries(${name} PUBLIC ${A_LINK} PRIVATE oarsman_flags ${A_LINK_PRIVATE})
endfunction()

# oarsman_program(NAME SOURCES … LINK …)
function(oarsman_program name)
  cmake_parse_arguments(A "" "" "SOURCES;LINK" ${ARGN})
  add_executable(${name} ${A_SOURCES})
  target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_compile_options(${name} PRIVATE ${oarsman_banned})
  target_link_libraries(${name} PRIVATE ${A_LINK} oarsman_flags)
endfunction()

# oarsman_unit_test(test_<stem> LINK … [INCLUDE private-dir …] [SOURCES extra …]): one cmocka program from
# test_<stem>.c, named for the source file it tests. No root, no network.
function(oarsman_unit_test name)
  cmake_parse_arguments(A "" "" "SOURCES;LINK;INCLUDE" ${ARGN})
  add_executable(${name} ${name}.c ${A_SOURCES})
  # The code under test keeps the flags of the build. Optimizing the test itself takes longer than running it.
  set_property(SOURCE ${name}.c APPEND PROPERTY COMPILE_OPTIONS -O0 -U_FORTIFY_SOURCE)
  target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${A_INCLUDE})
  target_link_libraries(${name} PRIVATE ${A_LINK} fact oarsman_flags)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_test(NAME ${name} COMMAND ${OARSMAN_TEST_WRAPPER} $<TARGET_FILE:${name}> WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests)
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT $<IF:$<BOOL:${OARSMAN_SANITIZE}>,240,60>)
endfunction()

# oarsman_fuzzer(fuzz_<parser> LINK … TARGETS file … [INCLUDE private-dir …] [SOURCES extra …]): a fuzzer, whose corpus is
# tests/fuzz/corpus/<parser>/. With OARSMAN_FUZZ it is a libFuzzer program. In any other sanitized build it is a test that
# replays the corpus. A build without sanitizers has no fuzzers. TARGETS are globs, relative to the top of the tree, for the
# files that the fuzzer is meant to cover. tests/fuzz/run reports their coverage, and takes its dictionary from them.
function(oarsman_fuzzer name)
  if(NOT OARSMAN_FUZZ AND NOT OARSMAN_SANITIZE)
    return()
  endif()
  cmake_parse_arguments(A "" "" "SOURCES;LINK;INCLUDE;TARGETS" ${ARGN})
  string(REGEX REPLACE "^fuzz_" "" parser ${name})
  add_executable(${name} ${name}.c ${A_SOURCES})
  target_include_directories(${name} PRIVATE ${A_INCLUDE} ${PROJECT_SOURCE_DIR}/tests/fuzz)
  target_link_libraries(${name} PRIVATE ${A_LINK} oarsman_flags)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  set(targets "")
  foreach(pattern ${A_TARGETS})
    file(GLOB files ${PROJECT_SOURCE_DIR}/${pattern})
    if(NOT files)
      message(FATAL_ERROR "${name}: no file matches the target ${pattern}")
    endif()
    list(APPEND targets ${files})
  endforeach()
  if(OARSMAN_FUZZ)
    list(JOIN targets "\n" lines)
    file(WRITE ${CMAKE_BINARY_DIR}/fuzz/${parser}.targets "${lines}")
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  target_link_libraries(${name} PRIVATE fuzz_replay)
  add_test(NAME ${name} COMMAND ${OARSMAN_TEST_WRAPPER} $<TARGET_FILE:${name}> ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${parser})
  set_tests_properties(${name} PROPERTIES LABELS fuzz TIMEOUT 60)
endfunction()
