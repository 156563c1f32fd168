# SPDX-License-Identifier: Apache-2.0
foreach(part container mounts name path limits usage)
  oarsman_unit_test(test_cgroup_${part} LINK rt_cgroup INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup)
endforeach()
oarsman_unit_test(test_cgroup LINK rt_cgroup INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup)
