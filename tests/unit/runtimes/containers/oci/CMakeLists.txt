# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/containers/oci)
foreach(stem apparmor cdi devices discover spec)
  oarsman_unit_test(test_${stem} LINK rt_oci base_json rt_seccomp INCLUDE ${private})
endforeach()
target_compile_definitions(test_spec PRIVATE GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
