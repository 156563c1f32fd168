# SPDX-License-Identifier: Apache-2.0
foreach(part foreign_policy offline_dns policy routes services connection)
  add_subdirectory(${part})
endforeach()
