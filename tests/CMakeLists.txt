# SPDX-License-Identifier: Apache-2.0

# test_settings(TEST... [TIER tier] [NEEDS step...] [REQUIRES group...] [CORES number] [CRASHES "PROGRAM SIGNAL"...])
# Adds the settings that ctest has no property for as labels, such as "tier=ci". runner/README.md describes them.
# Call it after setting LABELS, which would replace them.
function(test_settings)
  cmake_parse_arguments(A "" "TIER;CORES" "NEEDS;REQUIRES;CRASHES" ${ARGN})
  foreach(keyword TIER NEEDS REQUIRES CORES CRASHES)
    string(TOLOWER ${keyword} key)
    foreach(value IN LISTS A_${keyword})
      set_property(TEST ${A_UNPARSED_ARGUMENTS} APPEND PROPERTY LABELS "${key}=${value}")
    endforeach()
  endforeach()
endfunction()

# A folder that has a CMakeLists.txt of its own takes part.
file(GLOB parts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(part ${parts})
  get_filename_component(folder ${part} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

# The benchmarks write their results to bench/ in the build directory, so they are built below tests/.
add_subdirectory(${PROJECT_SOURCE_DIR}/bench bench)
