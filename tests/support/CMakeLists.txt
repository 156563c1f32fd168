# SPDX-License-Identifier: Apache-2.0
# main() and the list of facts of every test in C.
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
oarsman_component(fact SOURCES fact.c PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR} LINK base PkgConfig::CMOCKA)
oarsman_component(operations SOURCES operations.c PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR} LINK base)
target_link_options(operations INTERFACE LINKER:--wrap=strcmp,--wrap=map_next,--wrap=map_next_value
                    LINKER:--wrap=map_get,--wrap=map_put,--wrap=map_remove)
oarsman_component(policy_driver SOURCES policy_driver.c PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR} LINK network_policy network)
target_include_directories(policy_driver PUBLIC ${PROJECT_SOURCE_DIR}/network/policy ${PROJECT_SOURCE_DIR}/network)

# The script "images" builds this program. The target gives it the warnings and the linters of all other code.
add_library(counter_source OBJECT counter.c)
target_link_libraries(counter_source PRIVATE oarsman_flags)
