# SPDX-License-Identifier: Apache-2.0
foreach(part manifest static credentials refs)
  add_subdirectory(${part})
endforeach()
