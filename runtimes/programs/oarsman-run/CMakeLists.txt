# SPDX-License-Identifier: Apache-2.0
# oarsman-run is linked statically: it starts in a tenth of the time, and there is one for each container.
find_library(YAJL_STATIC yajl_s REQUIRED)
find_library(UV_STATIC NAMES uv_a libuv.a REQUIRED)
set(parts base base_io base_json rt_bundle rt_cgroup rt_contract rt_init rt_waker)
set(objects)
foreach(part ${parts})
  list(APPEND objects $<TARGET_OBJECTS:${part}>)
endforeach()
add_library(run_static STATIC ${objects}) # the linker takes only what is used

oarsman_program(oarsman-run
  SOURCES config.c confine.c create.c delegate.c devices.c exec.c exec_pipes.c exit_file.c hook.c init.c lifecycle.c
          log.c main.c gvisor_proxy.c rootfs.c supervisor_loop.c)
foreach(part ${parts})
  target_include_directories(oarsman-run PRIVATE $<TARGET_PROPERTY:${part},INTERFACE_INCLUDE_DIRECTORIES>)
endforeach()
# Sorted, small variables share few pages, apart from the large tables of libraries.
target_link_options(oarsman-run PRIVATE ${OARSMAN_LINK_STATIC} -Wl,--gc-sections -Wl,--sort-section=alignment)
target_link_libraries(oarsman-run PRIVATE run_static ${YAJL_STATIC} ${UV_STATIC} ${CGROUP_STATIC} m)
