# SPDX-License-Identifier: Apache-2.0
# Components and options; what a component is made of stands in its own folder.
cmake_minimum_required(VERSION 3.22)
file(STRINGS VERSION release_number)
project(oarsman VERSION ${release_number} LANGUAGES C)
list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)

set(OARSMAN_SANITIZE "" CACHE STRING "sanitizers: empty, 'address' (ASan + UBSan) or 'thread'")
option(OARSMAN_SANITIZE_OPTIMIZED "optimize a sanitized build, for long runs" OFF)
option(OARSMAN_FUZZ "build the fuzzers (clang)" OFF)
option(OARSMAN_COVERAGE "instrument for coverage" OFF)
# A compiler that is newer than CI's has new warnings, which must not stop a user's build.
set(is_tested_compiler OFF)
if("${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}" MATCHES "^(GNU 12|Clang 14)\\.")
  set(is_tested_compiler ON)
endif()
option(OARSMAN_WERROR "warnings are errors" ${is_tested_compiler})
option(OARSMAN_CRASH_POINTS "die before the n-th effect when CRASH_AT=n (tests only)" OFF)
option(OARSMAN_TESTS "build the tests" ON)

include(oarsman)
include(libcgroup)

enable_testing()
add_subdirectory(base)
add_subdirectory(k8s-api)
add_subdirectory(runtimes)
add_subdirectory(agent)
add_subdirectory(scheduler-hooks)
include(version)
include(package)
if(OARSMAN_TESTS)
  add_subdirectory(tests)
endif()
