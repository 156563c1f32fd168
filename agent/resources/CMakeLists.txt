# SPDX-License-Identifier: Apache-2.0
foreach(part pinning devices)
  add_subdirectory(${part})
endforeach()
