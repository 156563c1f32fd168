# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_cgroups
  SOURCES cgroup_root.c cgroups.c pods_unit.c units.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config
  LINK_PRIVATE agent_instance base_state_file rt_cgroup rt_sandbox)
