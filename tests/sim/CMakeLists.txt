# SPDX-License-Identifier: Apache-2.0
# base_sim stands in for base_io: the same headers over virtual time. A program links one or the other.
oarsman_component(base_sim
  SOURCES clock_sim.c loop_sim.c worker_sim.c ${CMAKE_CURRENT_SOURCE_DIR}/../../base/src/log.c ${CMAKE_CURRENT_SOURCE_DIR}/../../base/src/effect.c
          ${PROJECT_SOURCE_DIR}/base/src/log_json.c ${PROJECT_SOURCE_DIR}/base/src/pass.c ${PROJECT_SOURCE_DIR}/base/src/fiber.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK base)
oarsman_component(sim_world
  SOURCES fault.c oracle.c oracle_health.c oracle_run.c oracle_told.c world.c world_api.c world_providers.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK agent_manager agent_probe rt_fake base_sim)
oarsman_component(sim_story SOURCES story.c PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR} LINK sim_world fact)

# oarsman_sim(NAME LIB): one program in virtual time. No root, no network, no waiting.
function(oarsman_sim name lib)
  add_executable(${name} ${name}.c)
  target_link_libraries(${name} PRIVATE ${lib} oarsman_flags)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_test(NAME ${name} COMMAND ${OARSMAN_TEST_WRAPPER} $<TARGET_FILE:${name}>)
  set_tests_properties(${name} PROPERTIES LABELS sim TIMEOUT 300)
endfunction()
foreach(stories admission health life memory power_cut resize restart runtime skew sleep)
  oarsman_sim(sim_${stories} sim_story)
endforeach()
oarsman_sim(sim_scale "sim_story;operations")
oarsman_sim(sim_crash sim_world)
oarsman_sim(sim_random sim_world)
add_subdirectory(csi)
oarsman_sim(sim_token sim_story) # which stands in for the client of the API server
target_sources(sim_token PRIVATE ${PROJECT_SOURCE_DIR}/agent/sources/refs/token.c ${PROJECT_SOURCE_DIR}/k8s-api/client/token.c
  ${PROJECT_SOURCE_DIR}/k8s-api/client/backoff.c)
target_include_directories(sim_token PRIVATE ${PROJECT_SOURCE_DIR}/agent/sources/refs
  $<TARGET_PROPERTY:k8s_client,INTERFACE_INCLUDE_DIRECTORIES>)
# certificates_server.c stands in for the client of the API server. base_sim precedes base_io, which supplies only files.
oarsman_sim(sim_certificates "agent_refs;agent_pki;base_sim;agent_environment;fact")
target_sources(sim_certificates PRIVATE certificates_server.c)
target_include_directories(sim_certificates PRIVATE ${PROJECT_SOURCE_DIR}/agent/sources/refs)
oarsman_sim(sim_eviction sim_story) # which stands in for measure.c, the Node and the event recorder
set(eviction ${PROJECT_SOURCE_DIR}/agent/node/eviction)
target_sources(sim_eviction PRIVATE ${eviction}/eviction.c ${eviction}/scan.c ${eviction}/victims.c)
target_include_directories(sim_eviction PRIVATE ${eviction} $<TARGET_PROPERTY:agent_eviction,INCLUDE_DIRECTORIES>)
target_link_libraries(sim_eviction PRIVATE agent_eviction_decide)
target_link_options(sim_eviction PRIVATE -Wl,--wrap=pods_evict,--wrap=pods_reclaim_logs)

# These run the agent's writers against api_server.c, which replaces the API client.
set(agent ${PROJECT_SOURCE_DIR}/agent)
set(client ${PROJECT_SOURCE_DIR}/k8s-api/client)
pkg_check_modules(YAJL REQUIRED IMPORTED_TARGET yajl)
oarsman_component(sim_api_server
  SOURCES api_server.c json_merge.c ${client}/backoff.c ${client}/patch.c ${client}/token.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK k8s_types k8s_writer base_sim fact
  LINK_PRIVATE PkgConfig::YAJL)
# oarsman_writer_sim(NAME COMPONENTS … SOURCES … LINK …): SOURCES are those of the COMPONENTS, relative to agent/.
function(oarsman_writer_sim name)
  cmake_parse_arguments(A "" "" "COMPONENTS;SOURCES;LINK" ${ARGN})
  oarsman_sim(${name} "sim_api_server;${A_LINK}")
  list(TRANSFORM A_SOURCES PREPEND ${agent}/)
  target_sources(${name} PRIVATE ${A_SOURCES})
  foreach(component ${A_COMPONENTS})
    target_include_directories(${name} PRIVATE $<TARGET_PROPERTY:${component},INCLUDE_DIRECTORIES>)
  endforeach()
endfunction()
oarsman_writer_sim(sim_write_node COMPONENTS agent_node_status LINK rt_fake agent_config_thresholds base_sim
  SOURCES node/node_status/labels.c node/node_status/lease.c node/node_status/node.c node/node_status/publish.c node/node_status/resources.c
          node/node_status/status.c node/node_status/version.c cluster/events/events.c)
oarsman_writer_sim(sim_write_mirror COMPONENTS agent_static agent_io LINK agent_decide agent_environment
  SOURCES sources/static/mirrors.c sources/static/static_pod.c pod/io/cluster.c cluster/events/events.c)
oarsman_writer_sim(sim_write_csi_node COMPONENTS agent_csi SOURCES storage/csi/node_info.c)
oarsman_writer_sim(sim_write_token COMPONENTS agent_refs SOURCES sources/refs/accounts.c sources/refs/token.c)
oarsman_writer_sim(sim_write_hooks COMPONENTS k8s_client LINK hooks SOURCES ../scheduler-hooks/labeller.c)
add_subdirectory(devices)

add_test(NAME sim_planted_bugs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted/check)
set_tests_properties(sim_planted_bugs PROPERTIES LABELS planted TIMEOUT 3000 ENVIRONMENT OARSMAN_BUILD=${CMAKE_BINARY_DIR})
test_settings(sim_planted_bugs CORES 1.5)
