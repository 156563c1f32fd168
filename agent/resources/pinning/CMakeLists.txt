# SPDX-License-Identifier: Apache-2.0
# agent_pinning_plan is pure: it links no loop, clock, log or file access.
oarsman_component(agent_pinning_plan
  SOURCES assign.c cpus.c hints.c ledger.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_json agent_config_thresholds agent_pod)
oarsman_component(agent_pinning
  SOURCES admit.c checkpoint.c enforce.c kubelet_state.c metrics.c pinning.c topology.c
  LINK agent_pinning_plan
  LINK_PRIVATE agent_config base_io base_state_file)
