# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_router
  SOURCES containers.c images.c router.c routes.c sandboxes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract
  LINK_PRIVATE rt_operation base_io)
