# SPDX-License-Identifier: Apache-2.0
foreach(directory artifact cache description engine scan spin backend oarsman-wasm oarsman-wasm-compile)
  add_subdirectory(${directory})
endforeach()

# wasm/wasm.h, for code that passes on a pod's annotations and knows nothing else of the backend.
add_library(rt_wasm INTERFACE)
target_include_directories(rt_wasm INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)
