# SPDX-License-Identifier: Apache-2.0
# The lock protects the sysctls that "kind" restores, and the packaging targets of the build directory.
add_test(NAME kind_joining COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/joining)
set_tests_properties(kind_joining PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 600 SKIP_RETURN_CODE 77
  ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
add_test(NAME kind_kubeadm_init COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubeadm-init ${CMAKE_BINARY_DIR})
set_tests_properties(kind_kubeadm_init PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 900 SKIP_RETURN_CODE 77)
add_test(NAME kind_kubeadm_upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubeadm-upgrade ${CMAKE_BINARY_DIR})
set_tests_properties(kind_kubeadm_upgrade PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 1200 SKIP_RETURN_CODE 77)
add_test(NAME kind_node COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/node ${CMAKE_BINARY_DIR})
set_tests_properties(kind_node PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 1800 SKIP_RETURN_CODE 77)
add_test(NAME kind_quick_start COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/quick-start ${CMAKE_BINARY_DIR}-release/dist)
set_tests_properties(kind_quick_start PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 900 SKIP_RETURN_CODE 77)
foreach(script virtual-node getting-started helm placeholders)
  string(REPLACE - _ name kind_${script})
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script})
  set_tests_properties(${name} PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 1200 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman)
endforeach()
test_settings(kind_quick_start NEEDS release)
test_settings(kind_getting_started TIER ci)
test_settings(kind_helm kind_placeholders NEEDS helm)
foreach(plugin calico cilium)
  add_test(NAME kind_plugin_${plugin} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/plugins/run ${CMAKE_BINARY_DIR} ${plugin})
  set_tests_properties(kind_plugin_${plugin} PROPERTIES LABELS kind RESOURCE_LOCK kind TIMEOUT 3600 SKIP_RETURN_CODE 77)
  test_settings(kind_plugin_${plugin} TIER weekly NEEDS helm)
endforeach()

# plugins/run links peer.c statically by itself. This target gives it the project's warnings and linters.
add_library(plugins_peer OBJECT plugins/peer.c)
target_link_libraries(plugins_peer PRIVATE oarsman_flags)
