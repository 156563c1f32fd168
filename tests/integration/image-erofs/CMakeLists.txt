# SPDX-License-Identifier: Apache-2.0
# The two layer formats under the real kernel. These tests need root and fsck.erofs.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME test_layer_formats
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_layer_formats.py $<TARGET_FILE:oarsman-unpack>)
set_tests_properties(test_layer_formats PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
test_settings(test_layer_formats TIER ci)

oarsman_unit_test(test_layer_steps LINK rt_images rt_images_digest base_io INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/images)
target_compile_definitions(test_layer_steps PRIVATE UNPACK_PATH="$<TARGET_FILE:oarsman-unpack>")
add_dependencies(test_layer_steps oarsman-unpack)
set_tests_properties(test_layer_steps PROPERTIES LABELS integration)
