# SPDX-License-Identifier: Apache-2.0
# oarsman-run is linked statically: it starts in a tenth of the time, and there is one for each container.
find_library(YAJL_STATIC yajl_s REQUIRED)
find_library(UV_STATIC NAMES uv_a libuv.a REQUIRED)
find_library(SECCOMP_STATIC libseccomp.a REQUIRED)
set(parts base base_io base_json rt_bundle rt_cgroup base_confine rt_contract rt_init rt_waker)
set(objects)
foreach(part ${parts})
  list(APPEND objects $<TARGET_OBJECTS:${part}>)
endforeach()
add_library(run_static STATIC ${objects}) # the linker takes only what is used
foreach(part ${parts})
  target_include_directories(run_static INTERFACE $<TARGET_PROPERTY:${part},INTERFACE_INCLUDE_DIRECTORIES>)
endforeach()
# Sorted, small variables share few pages, apart from the large tables of libraries.
target_link_options(run_static INTERFACE ${OARSMAN_LINK_STATIC} -Wl,--gc-sections -Wl,--sort-section=alignment)
target_link_libraries(run_static INTERFACE ${YAJL_STATIC} ${UV_STATIC} ${CGROUP_STATIC} ${SECCOMP_STATIC} m)

# A test links these objects too.
add_library(run_objects OBJECT
  config.c confine.c create.c delegate.c devices.c exec.c exec_pipes.c exit_file.c finisher.c hook.c init.c lifecycle.c
  log.c log_limit.c main.c gvisor_proxy.c rootfs.c supervisor_confine.c supervisor_loop.c)
target_include_directories(run_objects PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_options(run_objects PRIVATE ${oarsman_banned})
target_link_libraries(run_objects PUBLIC run_static PRIVATE oarsman_flags)

oarsman_program(oarsman-run LINK run_objects)
