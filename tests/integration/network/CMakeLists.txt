# SPDX-License-Identifier: Apache-2.0
# The network against the kernel, nft and the CNI plugins. Root; everything happens in namespaces of the test's own.
foreach(part bridge bridge_ipv6 chains cni encryption mtu placeholders refusal routes services)
  oarsman_unit_test(test_network_${part} SOURCES node.c LINK network)
  set_tests_properties(test_network_${part} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
target_include_directories(test_network_bridge_ipv6 PRIVATE ${PROJECT_SOURCE_DIR}/network)
target_include_directories(test_network_placeholders PRIVATE ${PROJECT_SOURCE_DIR}/network)

# The component once more, with its effects reaching the test.
get_target_property(network_sources network SOURCES)
list(TRANSFORM network_sources PREPEND ${PROJECT_SOURCE_DIR}/network/)
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)
pkg_check_modules(HOGWEED REQUIRED IMPORTED_TARGET hogweed)
oarsman_unit_test(test_network_crash SOURCES node.c ${network_sources}
  INCLUDE ${PROJECT_SOURCE_DIR}/network ${PROJECT_SOURCE_DIR}/network/include
  LINK rt_operation base_json base_io base_state_file PkgConfig::MNL PkgConfig::HOGWEED PkgConfig::NETTLE)
target_compile_definitions(test_network_crash PRIVATE OARSMAN_CRASH_POINTS)
set_tests_properties(test_network_crash PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)

oarsman_unit_test(test_network_policy SOURCES node.c INCLUDE ${PROJECT_SOURCE_DIR}/network/policy LINK network_policy network)
set_tests_properties(test_network_policy PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)

oarsman_unit_test(test_network_repair SOURCES node.c INCLUDE ${PROJECT_SOURCE_DIR}/network/policy ${PROJECT_SOURCE_DIR}/network
  LINK network_policy network)
set_tests_properties(test_network_repair PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)

oarsman_unit_test(test_network_health SOURCES node.c INCLUDE ${PROJECT_SOURCE_DIR}/network/services LINK network_services network)
set_tests_properties(test_network_health PROPERTIES LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)

oarsman_unit_test(test_network_firewall SOURCES node.c LINK network)
set_tests_properties(test_network_firewall PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
