# SPDX-License-Identifier: Apache-2.0
set(components agent_manager agent_io agent_refs agent_volume_manager agent_probe agent_prober agent_events agent_devices
  rt_oci rt_cri network_services network_dns network_routes policy_driver)
set(fuzz ${PROJECT_SOURCE_DIR}/tests/fuzz)
set(sim ${PROJECT_SOURCE_DIR}/tests/sim)
set(sources test_linear.c counter.c counter_libc.c fill.c fake_api.c fake_isolate.c fake_node.c fake_runtime.c
  subject_network.c subject_pod.c)
set(includes ${sim} ${fuzz}/agent-proxy ${fuzz}/agent-routes ${PROJECT_SOURCE_DIR}/network
  ${PROJECT_SOURCE_DIR}/runtimes ${PROJECT_SOURCE_DIR}/runtimes/containers $<TARGET_PROPERTY:rt_cri,INCLUDE_DIRECTORIES>)

# The test links copies of the product's libraries that count their operations. A sanitizer would only slow it down,
# so that build has just a target for the linters.
if(OARSMAN_SANITIZE)
  add_library(linear_sources OBJECT EXCLUDE_FROM_ALL ${sources})
  target_include_directories(linear_sources PRIVATE ${includes})
  target_link_libraries(linear_sources PRIVATE rt_fake ${components} oarsman_flags)
  return()
endif()

set(counted_functions strlen strspn strcspn strchr strrchr strstr strcmp strncmp memchr memcpy memmove vsnprintf vasprintf)
set(renamed_functions)
foreach(name ${counted_functions})
  list(APPEND renamed_functions ${name}=counted_${name})
endforeach()

# Creates TARGET_counted for the library and for all that it links, and appends their names to the property COUNTED.
function(add_counted_copy target)
  if(NOT TARGET ${target} OR TARGET ${target}_counted)
    return()
  endif()
  get_target_property(type ${target} TYPE)
  get_target_property(imported ${target} IMPORTED)
  if(imported OR NOT type STREQUAL "STATIC_LIBRARY")
    return()
  endif()
  get_target_property(directory ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources EXCLUDE REGEX "^${CMAKE_BINARY_DIR}/") # The original library supplies what is generated.
  list(TRANSFORM sources PREPEND ${directory}/ REGEX "^[^/]")
  add_library(${target}_counted STATIC EXCLUDE_FROM_ALL ${sources})
  target_include_directories(${target}_counted PRIVATE $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
  target_compile_definitions(${target}_counted PRIVATE $<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS> ${renamed_functions})
  # Without optimization the copies compile quickly, and each block belongs to one line.
  target_compile_options(${target}_counted PRIVATE -O0 -g1 -w -fsanitize-coverage=trace-pc ${oarsman_banned})
  set_property(DIRECTORY APPEND PROPERTY COUNTED ${target}_counted)
  get_target_property(dependencies ${target} LINK_LIBRARIES)
  foreach(dependency ${dependencies})
    add_counted_copy(${dependency})
  endforeach()
endfunction()

foreach(component ${components})
  add_counted_copy(${component})
endforeach()
get_property(counted DIRECTORY PROPERTY COUNTED)

add_executable(test_linear ${sources} ${fuzz}/agent-proxy/services_driver.c ${fuzz}/agent-routes/routes_driver.c
  ${sim}/clock_sim.c ${sim}/loop_sim.c ${sim}/worker_sim.c)
target_include_directories(test_linear PRIVATE ${includes})
# The linker takes each function from the first library that has it. The originals bring the system's libraries.
target_link_libraries(test_linear PRIVATE -Wl,--start-group $<TARGET_FILE:rt_fake> ${counted} -Wl,--end-group
  rt_fake ${components} oarsman_flags)
target_link_options(test_linear PRIVATE -Wl,--allow-multiple-definition) # The fakes replace parts of files.
set_target_properties(test_linear PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME test_linear COMMAND test_linear --quick)
add_test(NAME test_linear_all COMMAND test_linear)
set_tests_properties(test_linear test_linear_all PROPERTIES LABELS integration TIMEOUT 1800 SKIP_RETURN_CODE 77)
test_settings(test_linear TIER ci NEEDS linear CORES 1.5)
test_settings(test_linear_all TIER weekly NEEDS linear CORES 1.5)
