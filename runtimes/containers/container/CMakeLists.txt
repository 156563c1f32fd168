# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_container
  SOURCES container.c create.c exec.c external.c method.c supervisor.c programs.c relabel.c remove.c streams.c manager.c
          adjust.c config.c gvisor.c plugins.c reports.c start.c stuck_supervisor.c update.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract rt_sandbox rt_selinux_labels rt_cgroup base_json base_io
  LINK_PRIVATE rt_bundle rt_init rt_operation)
