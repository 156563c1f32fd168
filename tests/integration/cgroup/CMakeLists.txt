# SPDX-License-Identifier: Apache-2.0
# Control groups of the machine's kernel, below a directory of the test's own. Root.
foreach(part kernel devices)
  oarsman_unit_test(test_cgroup_${part} LINK rt_cgroup INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup)
  set_tests_properties(test_cgroup_${part} PROPERTIES LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()

# The component once more, with its effects reaching the test.
get_target_property(cgroup_sources rt_cgroup SOURCES)
list(TRANSFORM cgroup_sources PREPEND ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup/)
oarsman_unit_test(test_cgroup_crash SOURCES ${cgroup_sources}
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup ${PROJECT_SOURCE_DIR}/runtimes/containers/cgroup/include
  LINK rt_contract base_io ${CGROUP_STATIC} m)
target_compile_definitions(test_cgroup_crash PRIVATE OARSMAN_CRASH_POINTS)
set_tests_properties(test_cgroup_crash PROPERTIES LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)
