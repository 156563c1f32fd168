# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_pause LINK base_io)
target_compile_definitions(test_pause PRIVATE OARSMAN_PAUSE_PATH="$<TARGET_FILE:oarsman-pause>")
add_dependencies(test_pause oarsman-pause)
set_tests_properties(test_pause PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
