# SPDX-License-Identifier: Apache-2.0
# What programs share that make a container's first process; the agent takes the state.
oarsman_component(rt_init
  SOURCES cgroup.c command.c mount.c namespaces.c oci_config.c process.c spawn.c state.c terminal.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io base_json rt_cgroup)
