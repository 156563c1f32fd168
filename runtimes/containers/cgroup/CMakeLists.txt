# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_cgroup
  SOURCES cgroup.c cgroup_alarm.c cgroup_cpuset.c cgroup_delegate.c cgroup_devices.c cgroup_limits.c cgroup_name.c cgroup_remove.c
          cgroup_files.c cgroup_usage.c slice.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract base base_io
  LINK_PRIVATE ${CGROUP_STATIC} m)
