# SPDX-License-Identifier: Apache-2.0
foreach(part machine_info instance cgroups health logind plugins runtime)
  add_subdirectory(${part})
endforeach()
