# SPDX-License-Identifier: Apache-2.0
if(OARSMAN_SANITIZE AND NOT OARSMAN_FUZZ)
  add_library(fuzz_replay OBJECT replay.c)
  target_link_libraries(fuzz_replay PRIVATE oarsman_flags)
endif()

# A folder that has a CMakeLists.txt of its own takes part.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
