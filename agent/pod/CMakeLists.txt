# SPDX-License-Identifier: Apache-2.0
# decide/ is pure, environment/ too; record/, execute/ and io/ touch the world.
foreach(part decide environment record execute io)
  add_subdirectory(${part})
endforeach()
