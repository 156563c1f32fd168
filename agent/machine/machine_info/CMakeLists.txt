# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_machine_info
  SOURCES addresses.c container.c energy.c facts.c kernel.c memory.c oom_watcher.c swap.c usage.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config rt_contract)
