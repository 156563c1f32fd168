# SPDX-License-Identifier: Apache-2.0
# The real questions of probes and hooks to real servers on loopback. No root; Python 3 and openssl.
add_executable(faulty_prober faulty_prober.c)
target_include_directories(faulty_prober PRIVATE ${PROJECT_SOURCE_DIR}/agent/prober)
target_link_libraries(faulty_prober PRIVATE agent_prober_process oarsman_flags -Wl,--wrap=http1_receive)
set_target_properties(faulty_prober PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

oarsman_unit_test(test_checks LINK agent_prober rt_fake)
oarsman_unit_test(test_prober LINK agent_prober)
foreach(name test_checks test_prober)
  add_dependencies(${name} faulty_prober)
  target_compile_definitions(${name} PRIVATE
    SERVER="${CMAKE_CURRENT_SOURCE_DIR}/server.py" PROBER="$<TARGET_FILE:faulty_prober>")
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 120)
endforeach()

# The other cases wait for the watchdog, so only this one is in the quick tier.
add_test(NAME test_prober_taken_over COMMAND test_prober "*taken_over*")
set_tests_properties(test_prober_taken_over PROPERTIES LABELS integration TIMEOUT 120)
test_settings(test_prober TIER release CRASHES "oarsman-prober SIGSEGV")
