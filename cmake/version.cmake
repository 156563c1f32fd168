# SPDX-License-Identifier: Apache-2.0
# Every build determines the version again. A change recompiles one generated file and relinks only the agent.
include_guard()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS VERSION)
add_custom_target(update_version
  COMMAND ${CMAKE_CURRENT_LIST_DIR}/version ${CMAKE_BINARY_DIR}
  BYPRODUCTS VERSION build_version.c)
add_library(build_version OBJECT ${CMAKE_BINARY_DIR}/build_version.c)
add_dependencies(build_version update_version)
target_link_libraries(build_version PRIVATE base oarsman_flags)
target_link_libraries(oarsman PRIVATE build_version)
