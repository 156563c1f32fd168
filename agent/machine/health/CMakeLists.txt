# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_health
  SOURCES blocker_watch.c blockers.c health.c monitor.c stall.c watchdog.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io
  LINK_PRIVATE k8s_client Threads::Threads)
