# SPDX-License-Identifier: Apache-2.0
# Images against registries, real and faulty. Root, docker-registry, Python 3; in namespaces and a directory of the test's own.
oarsman_program(image_tool
  SOURCES image_tool.c
  LINK rt_image base_io)

# The component once more, with its effects reaching the test.
set(image_dir ${PROJECT_SOURCE_DIR}/runtimes/image)
get_target_property(image_sources rt_image SOURCES)
list(TRANSFORM image_sources PREPEND ${image_dir}/)
oarsman_program(image_tool_crash
  SOURCES image_tool.c ${image_sources} ${CMAKE_CURRENT_SOURCE_DIR}/../../../base/src/effect.c
  LINK rt_image_names rt_operation rt_bundle rt_digest base_io base_json base_http base_state_file)
target_include_directories(image_tool_crash PRIVATE ${image_dir} ${image_dir}/include)
target_compile_definitions(image_tool_crash PRIVATE OARSMAN_CRASH_POINTS)

foreach(tool image_tool image_tool_crash)
  set_target_properties(${tool} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(part Honest Refused Network Credentials Loading ByHand Local Disk Together Killed)
  string(TOLOWER ${part} name)
  set(tool $<IF:$<STREQUAL:${part},Killed>,$<TARGET_FILE:image_tool_crash>,$<TARGET_FILE:image_tool>>)
  add_test(NAME test_images_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_images.py ${tool} $<TARGET_FILE:oarsman-unpack> ${part})
  set_tests_properties(test_images_${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
