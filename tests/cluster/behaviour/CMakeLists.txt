# SPDX-License-Identifier: Apache-2.0
# ctest runs register.cmake each time that it lists the tests, so a new or changed script needs no run of CMake.
file(CONFIGURE OUTPUT scripts.cmake @ONLY CONTENT [[
set(behaviour_directory "@CMAKE_CURRENT_SOURCE_DIR@")
set(behaviour_agent "@CMAKE_BINARY_DIR@/bin/oarsman")
include("${behaviour_directory}/register.cmake")
]])
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/scripts.cmake)
