# SPDX-License-Identifier: Apache-2.0
foreach(part volume csi volume_manager)
  add_subdirectory(${part})
endforeach()
