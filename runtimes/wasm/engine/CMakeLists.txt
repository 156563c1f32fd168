# SPDX-License-Identifier: Apache-2.0
# What the engine and the C code around it both declare. It exists without Rust too.
add_library(rt_engine INTERFACE)
target_include_directories(rt_engine INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)

include(${CMAKE_CURRENT_SOURCE_DIR}/engine.cmake)
