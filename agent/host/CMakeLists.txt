# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_host
  SOURCES backends.c cgroup_root.c delegation.c end_sandbox.c host.c place.c unit_memory.c users.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config rt_contract rt_network
  LINK_PRIVATE rt_cri rt_router rt_oci rt_wasm rt_image rt_sandbox rt_cgroup base_state_file)
