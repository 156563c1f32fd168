# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)

oarsman_component(rt_seccomp_table
  SOURCES seccomp.c shorten.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base base_json
  LINK_PRIVATE PkgConfig::SECCOMP base_io)

# The programs that nearly all containers get are compiled here, once.
add_executable(seccomp_make_built make_built.c)
target_link_libraries(seccomp_make_built PRIVATE rt_seccomp_table oarsman_flags)
set_target_properties(seccomp_make_built PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
set(built ${CMAKE_CURRENT_BINARY_DIR}/built.c)
add_custom_command(OUTPUT ${built} COMMAND seccomp_make_built > ${built} DEPENDS seccomp_make_built VERBATIM)

oarsman_component(rt_seccomp
  SOURCES program.c profile.c ${built}
  LINK rt_seccomp_table
  LINK_PRIVATE PkgConfig::SECCOMP)
