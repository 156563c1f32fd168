# SPDX-License-Identifier: Apache-2.0
# Defines the target llhttp, the parser of HTTP/1.1. Debian 12 has no library of it, only its source.
find_library(LLHTTP_LIBRARY llhttp)
if(LLHTTP_LIBRARY)
  find_path(LLHTTP_INCLUDE_DIR llhttp.h REQUIRED)
  add_library(llhttp INTERFACE)
  target_link_libraries(llhttp INTERFACE ${LLHTTP_LIBRARY})
  target_include_directories(llhttp SYSTEM INTERFACE ${LLHTTP_INCLUDE_DIR})
  return()
endif()

set(sources /usr/share/llhttp)
if(NOT EXISTS ${sources}/llhttp.c)
  message(FATAL_ERROR "llhttp is missing: install libllhttp-dev, or node-llhttp on Debian 12")
endif()
add_library(llhttp STATIC ${sources}/llhttp.c ${sources}/api.c ${sources}/http.c)
target_include_directories(llhttp SYSTEM PUBLIC /usr/share/include/llhttp)
target_link_libraries(llhttp PRIVATE oarsman_flags)
target_compile_options(llhttp PRIVATE -w)
set_target_properties(llhttp PROPERTIES EXPORT_COMPILE_COMMANDS OFF) # The linters read only the project's code.
file(CREATE_LINK ${sources}/llhttp.c ${CMAKE_BINARY_DIR}/libllhttp.a.origin SYMBOLIC) # release/notices follows this link.
