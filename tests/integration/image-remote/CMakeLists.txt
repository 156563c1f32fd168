# SPDX-License-Identifier: Apache-2.0
# Mirrors and downloads. The tests need root, docker-registry and Python 3, and run in their own namespaces.
oarsman_program(fetch_tool
  SOURCES fetch_tool.c
  LINK rt_images rt_images_fields base_io base_http)
target_compile_definitions(fetch_tool PRIVATE PULLER_PATH="$<TARGET_FILE:oarsman-pull>")
add_dependencies(fetch_tool oarsman-pull)
target_include_directories(fetch_tool PRIVATE ${PROJECT_SOURCE_DIR}/runtimes/images)
set_target_properties(fetch_tool PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(part Mirrors Secrets Tokens Tls Downloads ContentStore)
  string(TOLOWER ${part} name)
  add_test(NAME test_remote_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_remote.py
      $<TARGET_FILE:image_tool> $<TARGET_FILE:oarsman-unpack> $<TARGET_FILE:fetch_tool> ${part})
  set_tests_properties(test_remote_${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
test_settings(test_remote_downloads TIER ci)

# oarsman-pull and oarsman-manifest, as they might behave after an attack.
oarsman_program(taken_over_puller
  SOURCES taken_over_puller.c taken_over.c ${PROJECT_SOURCE_DIR}/runtimes/images/oarsman-pull/main.c
  LINK rt_puller base_confine -Wl,--wrap=fetch_blob,--wrap=fetch_document)
oarsman_program(taken_over_reader
  SOURCES taken_over_reader.c taken_over.c ${PROJECT_SOURCE_DIR}/runtimes/images/oarsman-manifest/main.c
  LINK rt_images_fields base_confine base_io -Wl,--wrap=manifest_decode)
set_target_properties(taken_over_puller taken_over_reader PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

foreach(part TakenOver Process Watchdog Memory Fields Resume ResumeFaults Retries Verifiers BadLink)
  string(TOLOWER ${part} name)
  add_test(NAME test_puller_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_puller.py $<TARGET_FILE:image_tool>
      $<TARGET_FILE:oarsman-unpack> $<TARGET_FILE:taken_over_puller> $<TARGET_FILE:taken_over_reader> ${part})
  set_tests_properties(test_puller_${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
test_settings(test_puller_takenover CRASHES "oarsman-manifes SIGABRT")
test_settings(test_puller_badlink test_puller_resumefaults test_puller_watchdog TIER release)
