# SPDX-License-Identifier: Apache-2.0
# "./dev test machine" builds the package first.
foreach(test debian kubeadm numa reboots settings)
  add_test(NAME machine_${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test} ${CMAKE_BINARY_DIR}-package)
  set_tests_properties(machine_${test} PROPERTIES LABELS machine TIMEOUT 1200 SKIP_RETURN_CODE 77)
endforeach()
set_tests_properties(machine_numa machine_reboots PROPERTIES TIMEOUT 3000)
add_test(NAME machine_selinux COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/selinux ${CMAKE_BINARY_DIR}-package)
set_tests_properties(machine_selinux PROPERTIES LABELS machine TIMEOUT 3000 SKIP_RETURN_CODE 77)
add_test(NAME machine_containers
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/containers ${CMAKE_BINARY_DIR}-package)
set_tests_properties(machine_containers PROPERTIES LABELS machine TIMEOUT 3000 SKIP_RETURN_CODE 77)
add_test(NAME machine_cri COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cri ${CMAKE_BINARY_DIR}-package ${CMAKE_BINARY_DIR})
set_tests_properties(machine_cri PROPERTIES LABELS machine TIMEOUT 1800 SKIP_RETURN_CODE 77)
add_test(NAME machine_kubeadm_init COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubeadm-init ${CMAKE_BINARY_DIR}-package)
set_tests_properties(machine_kubeadm_init PROPERTIES LABELS machine TIMEOUT 3000 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
add_test(NAME machine_virtual_node COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/virtual-node ${CMAKE_BINARY_DIR})
set_tests_properties(machine_virtual_node PROPERTIES LABELS machine TIMEOUT 3600 SKIP_RETURN_CODE 77)
foreach(manager systemd openrc)
  add_test(NAME machine_tarball_${manager}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tarball ${CMAKE_BINARY_DIR}-package ${CMAKE_BINARY_DIR}-release/dist ${manager})
  set_tests_properties(machine_tarball_${manager} PROPERTIES LABELS machine TIMEOUT 1800 SKIP_RETURN_CODE 77)
endforeach()

# The tests compile their own static copies. This target is for the compiler's warnings and the linters.
add_library(machine_programs OBJECT huge_mmap.c socketcall.c)
target_link_libraries(machine_programs PRIVATE oarsman_flags)
