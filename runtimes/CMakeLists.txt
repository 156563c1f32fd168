# SPDX-License-Identifier: Apache-2.0
# The runtime interface and the few lines behind it: every backend, and whoever calls one, links this.
oarsman_component(rt_contract
  SOURCES contract.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_json)

foreach(directory operation containers images wasm cri router)
  add_subdirectory(${directory})
endforeach()
