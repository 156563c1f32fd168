# SPDX-License-Identifier: Apache-2.0
# Every directory with a CMakeLists.txt takes part. Those that need the Wasm engine are built only on request.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(directory ${part} DIRECTORY)
  if(directory MATCHES "^wasm-(cache|host)$")
    add_subdirectory(${directory} EXCLUDE_FROM_ALL)
  else()
    add_subdirectory(${directory})
  endif()
endforeach()
