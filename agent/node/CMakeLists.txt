# SPDX-License-Identifier: Apache-2.0
foreach(part node_status image_gc eviction)
  add_subdirectory(${part})
endforeach()
