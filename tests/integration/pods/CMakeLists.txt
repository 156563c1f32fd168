# SPDX-License-Identifier: Apache-2.0
# Real pods under "oarsman play", without a control plane. Each test needs root and creates its own namespaces.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(name advisories environment missing_programs node_files rlimits seccomp streams)
  add_test(NAME test_pods_${name}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py $<TARGET_FILE:oarsman>)
  set_tests_properties(test_pods_${name} PROPERTIES LABELS integration TIMEOUT 400 SKIP_RETURN_CODE 77)
endforeach()
test_settings(test_pods_advisories test_pods_missing_programs test_pods_node_files test_pods_rlimits test_pods_streams TIER ci)
# One of its profiles kills the container's process at execve(), when that still has the launcher's name.
test_settings(test_pods_seccomp CRASHES "oarsman-run SIGSYS")
