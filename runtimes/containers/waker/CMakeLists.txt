# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_waker
  SOURCES client.c connections.c filter.c freezer.c packet.c prefetch.c reclaim.c tasks.c traffic.c undo.c waker.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io rt_contract
  LINK_PRIVATE rt_cgroup)
