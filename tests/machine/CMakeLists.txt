# SPDX-License-Identifier: Apache-2.0
# machine_test(NAME SCRIPT [ARGUMENT...]) : the script's first argument is the directory of the packages.
function(machine_test name script)
  add_test(NAME machine_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${CMAKE_BINARY_DIR}-package ${ARGN})
  set_tests_properties(machine_${name} PROPERTIES LABELS machine TIMEOUT 3600 SKIP_RETURN_CODE 77
    ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}-package/bin/oarsman;OARSMAN_TIME_SCALE=3")
endfunction()

foreach(test containers debian kubeadm numa reboots selinux settings)
  machine_test(${test} ${test})
endforeach()
machine_test(cri cri ${CMAKE_BINARY_DIR})
machine_test(wireguard wireguard)
machine_test(kubeadm_init kubeadm-init)
machine_test(virtual_node virtual-node)
foreach(manager systemd openrc)
  machine_test(tarball_${manager} tarball ${CMAKE_BINARY_DIR}-release/dist ${manager})
endforeach()

test_settings(machine_containers machine_kubeadm_init NEEDS kind)
test_settings(machine_cri NEEDS integration kubelet)
test_settings(machine_kubeadm NEEDS crictl)
test_settings(machine_numa NEEDS device-plugin)
test_settings(machine_selinux NEEDS guests csi-driver selinux-image)
test_settings(machine_tarball_openrc NEEDS release openrc)
test_settings(machine_tarball_systemd NEEDS release)
test_settings(machine_virtual_node NEEDS kubelet)
test_settings(machine_wireguard NEEDS flannel)

# The tests compile their own static copies. This target is for the compiler's warnings and the linters.
add_library(machine_programs OBJECT huge_mmap.c socketcall.c)
target_link_libraries(machine_programs PRIVATE oarsman_flags)
