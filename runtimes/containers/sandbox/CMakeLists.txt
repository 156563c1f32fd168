# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_sandbox
  SOURCES cgroups.c config.c create.c files.c level.c mount_hints.c namespaces.c pause.c plugins.c process_usage.c
          remove.c run_dir.c sandbox.c sandbox_container.c sleep.c standby.c usage.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract network rt_nri rt_cgroup rt_waker base_json base_io
  LINK_PRIVATE rt_bundle rt_init rt_operation rt_selinux_labels base_state_file)
