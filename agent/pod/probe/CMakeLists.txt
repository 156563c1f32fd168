# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_probe_stall_meter
  SOURCES stall_meter.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base)

# Schedules and verdicts, over any loop and any implementation of probe/check.h.
oarsman_component(agent_probe
  SOURCES early_check.c hooks.c port_watch.c probes.c
  LINK base agent_pod agent_probe_stall_meter)
