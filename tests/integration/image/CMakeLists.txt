# SPDX-License-Identifier: Apache-2.0
# Images against registries, real and faulty. Root, docker-registry, Python 3; in namespaces and a directory of the test's own.
oarsman_program(image_tool
  SOURCES image_tool.c failing_removals.c
  LINK rt_images base_io -Wl,--wrap=file_hold)

# The component once more, with its effects reaching the test.
set(image_dir ${PROJECT_SOURCE_DIR}/runtimes/images)
get_target_property(image_sources rt_images SOURCES)
list(TRANSFORM image_sources PREPEND ${image_dir}/)
oarsman_program(image_tool_crash
  SOURCES image_tool.c ${image_sources} ${CMAKE_CURRENT_SOURCE_DIR}/../../../base/src/effect.c
  LINK rt_images_fields rt_operation rt_bundle rt_images_digest rt_unpack_budget rt_selinux_labels base_io base_json base_http
    base_state_file)
target_include_directories(image_tool_crash PRIVATE ${image_dir} ${image_dir}/include)
target_compile_definitions(image_tool_crash PRIVATE OARSMAN_CRASH_POINTS)

foreach(tool image_tool image_tool_crash)
  set_target_properties(${tool} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
find_package(Python3 COMPONENTS Interpreter REQUIRED)
# image_test(NAME SCRIPT TOOL FORMAT CASE...): FORMAT is the format of the layers.
function(image_test name script tool format)
  add_test(NAME ${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:${tool}> $<TARGET_FILE:oarsman-unpack> ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT OARSMAN_TEST_LAYER_FORMAT=${format})
endfunction()

set(parts Honest Refused Network Credentials Loading ByHand Local Disk Together)
foreach(part ${parts})
  string(TOLOWER ${part} name)
  image_test(test_images_${name} test_images.py image_tool directory ${part})
endforeach()
image_test(test_images_killed test_images.py image_tool_crash directory Killed)
foreach(part Formats Fallback Streaming)
  string(TOLOWER ${part} name)
  image_test(test_layers_${name} test_layers.py image_tool auto ${part})
endforeach()
image_test(test_layers_power_cut test_layers.py image_tool_crash directory PowerCut)
test_settings(test_images_refused test_images_network test_images_killed test_layers_formats test_layers_power_cut TIER ci)

# The other formats get a sample in the quick tier.
foreach(format erofs-loop auto)
  string(REPLACE - _ name ${format})
  image_test(test_images_sample_${name} test_images.py image_tool ${format}
    Honest.test_all_honest_images_look_as_they_should Honest.test_an_image_that_is_mounted_is_not_removed)
  image_test(test_images_all_${name} test_images.py image_tool ${format} ${parts})
  image_test(test_images_all_killed_${name} test_images.py image_tool_crash ${format} Killed)
  image_test(test_layers_all_power_cut_${name} test_layers.py image_tool_crash ${format} PowerCut)
endforeach()
test_settings(test_images_all_auto test_images_all_killed_auto test_layers_all_power_cut_auto TIER release)
test_settings(test_images_all_erofs_loop test_images_all_killed_erofs_loop test_layers_all_power_cut_erofs_loop TIER weekly)
