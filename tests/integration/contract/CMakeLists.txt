# SPDX-License-Identifier: Apache-2.0
# One suite of facts over every backend. The fake needs no root, a real one does.
oarsman_unit_test(contract_fake SOURCES contract.c call.c LINK rt_fake base_io)
set_tests_properties(contract_fake PROPERTIES LABELS integration TIMEOUT 120)
oarsman_unit_test(contract_oci SOURCES contract.c call.c LINK oci_world rt_fake)
set_tests_properties(contract_oci PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
add_test(NAME contract_crun COMMAND contract_oci WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests)
set_tests_properties(contract_crun PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN_TEST_RUNTIME=crun)

# These two need a CRI runtime, so they run beside a private containerd.
add_executable(contract_cri contract.c contract_cri.c call.c)
add_executable(cri_recovery cri_recovery.c contract_cri.c call.c)
target_include_directories(cri_recovery PRIVATE ${PROJECT_SOURCE_DIR}/runtimes/cri)
target_link_libraries(cri_recovery PRIVATE rt_cri_api rt_images_names rt_operation)
foreach(program contract_cri cri_recovery)
  target_link_libraries(${program} PRIVATE rt_cri rt_cgroup fact oarsman_flags)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_test(NAME ${program} COMMAND ${PROJECT_SOURCE_DIR}/tests/cluster/with-containerd run $<TARGET_FILE:${program}>)
  set_tests_properties(${program} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
test_settings(contract_cri TIER ci NEEDS kubelet)
test_settings(cri_recovery TIER release NEEDS kubelet)
