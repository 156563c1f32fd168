# SPDX-License-Identifier: Apache-2.0
# Each group uses only the groups before it. A group's directories are targets, which export only their include/.
foreach(group config machine cluster pod prober storage resources sources node server daemon)
  add_subdirectory(${group})
endforeach()
