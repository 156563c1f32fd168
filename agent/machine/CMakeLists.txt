# SPDX-License-Identifier: Apache-2.0
foreach(part info instance cgroups health logind plugins runtime)
  add_subdirectory(${part})
endforeach()
