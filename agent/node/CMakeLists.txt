# SPDX-License-Identifier: Apache-2.0
foreach(part status image_gc eviction)
  add_subdirectory(${part})
endforeach()
