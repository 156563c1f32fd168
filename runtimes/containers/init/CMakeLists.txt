# SPDX-License-Identifier: Apache-2.0
# oarsman-run and oarsman-wasm create a container's init process with this. The agent uses its state files.
oarsman_component(rt_init
  SOURCES cgroup.c command.c mount.c namespaces.c oci_config.c process.c runtime_log.c scheduling.c
          selinux.c spawn.c state.c terminal.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_io base_json rt_cgroup)
