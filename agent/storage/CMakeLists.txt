# SPDX-License-Identifier: Apache-2.0
foreach(part builtin csi manager)
  add_subdirectory(${part})
endforeach()
