# SPDX-License-Identifier: Apache-2.0
foreach(part pki k3s_tunnel api_servers events)
  add_subdirectory(${part})
endforeach()
