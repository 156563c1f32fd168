# SPDX-License-Identifier: Apache-2.0
# Sets CGROUP_STATIC. libcgroup is linked into the programs, because every release of Debian has it under another package name.
find_library(CGROUP_STATIC libcgroup.a REQUIRED)

# Debian 13's can be linked only as an edited copy. It calls libsystemd for its configuration files, which oarsman never
# loads, and it exports the variable library_version, as libseccomp does.
execute_process(COMMAND ${CMAKE_NM} --undefined-only ${CGROUP_STATIC} OUTPUT_VARIABLE cgroup_imports ERROR_QUIET)
if(cgroup_imports MATCHES "sd_bus_")
  set(copy ${CMAKE_BINARY_DIR}/libcgroup.a)
  execute_process(COMMAND ${CMAKE_OBJCOPY} --enable-deterministic-archives --wildcard --weaken-symbol=sd_bus_*
    --localize-symbol=library_version ${CGROUP_STATIC} ${copy}.new COMMAND_ERROR_IS_FATAL ANY)
  file(COPY_FILE ${copy}.new ${copy} ONLY_IF_DIFFERENT)
  file(CREATE_LINK ${CGROUP_STATIC} ${copy}.origin SYMBOLIC) # release/notices follows this link.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CGROUP_STATIC})
  set(CGROUP_STATIC ${copy})
endif()
