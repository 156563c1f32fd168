# SPDX-License-Identifier: Apache-2.0
# The public headers: struct pods, and the interfaces that its providers implement.
add_library(agent_pod INTERFACE)
target_include_directories(agent_pod INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)
target_link_libraries(agent_pod INTERFACE agent_decide agent_environment rt_contract rt_images_names)

# Each directory uses only those before it. The first four are pure.
foreach(part decide environment record translate worker action manager logs io probe)
  add_subdirectory(${part})
endforeach()
