# SPDX-License-Identifier: Apache-2.0
# Mirrors and downloads. The tests need root, docker-registry and Python 3, and run in their own namespaces.
oarsman_program(fetch_tool
  SOURCES fetch_tool.c
  LINK rt_image base_io base_http)
target_include_directories(fetch_tool PRIVATE ${PROJECT_SOURCE_DIR}/runtimes/lib/image)
set_target_properties(fetch_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(part Mirrors Secrets Tokens Tls Downloads ContentStore)
  string(TOLOWER ${part} name)
  add_test(NAME test_remote_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_remote.py
      $<TARGET_FILE:image_tool> $<TARGET_FILE:oarsman-unpack> $<TARGET_FILE:fetch_tool> ${part})
  set_tests_properties(test_remote_${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
