# SPDX-License-Identifier: Apache-2.0
# All of agent/resources/devices but its sockets. peers.c replaces gRPC, the API client and the state files.
set(devices ${PROJECT_SOURCE_DIR}/agent/resources/devices)
add_library(sim_devices_world OBJECT bed.c peers.c ${devices}/allocate.c
  ${devices}/checkpoint.c ${devices}/container.c ${devices}/devices.c ${devices}/dra_driver.c ${devices}/endpoint.c
  ${devices}/prepare.c)
target_include_directories(sim_devices_world PUBLIC ${devices} $<TARGET_PROPERTY:agent_devices,INCLUDE_DIRECTORIES>)
target_link_libraries(sim_devices_world PUBLIC sim_world agent_devices_plan PRIVATE oarsman_flags)
target_link_options(sim_devices_world PUBLIC -Wl,--wrap=worker_drain)
oarsman_sim(sim_devices "sim_devices_world;fact")
oarsman_sim(sim_devices_random sim_devices_world)
