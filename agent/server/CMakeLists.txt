# SPDX-License-Identifier: Apache-2.0
foreach(part streams kubelet_api cri_server pods_api)
  add_subdirectory(${part})
endforeach()
