# SPDX-License-Identifier: Apache-2.0
# Defines the target libcurl. Before 8.1, it can miss the end of an HTTP/2 response, which then stalls.
add_library(libcurl INTERFACE)
pkg_check_modules(CURL QUIET IMPORTED_TARGET libcurl>=8.1)
if(CURL_FOUND)
  target_link_libraries(libcurl INTERFACE PkgConfig::CURL)
  return()
endif()

cmake_host_system_information(RESULT suite QUERY DISTRIB_VERSION_CODENAME)
if(NOT suite STREQUAL "bookworm")
  message(FATAL_ERROR "libcurl 8.1 or newer with GnuTLS is missing: install libcurl4-gnutls-dev or its equivalent")
endif()
execute_process(COMMAND ${PROJECT_SOURCE_DIR}/release/libcurl --cached
  OUTPUT_VARIABLE curl_directory OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
pkg_check_modules(CURL_NEEDS REQUIRED IMPORTED_TARGET gnutls nettle libnghttp2 zlib)
target_link_libraries(libcurl INTERFACE ${curl_directory}/libcurl.a PkgConfig::CURL_NEEDS Threads::Threads)
target_include_directories(libcurl SYSTEM INTERFACE ${curl_directory}/include)
