# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_startup LINK static_startup base)

add_test(NAME test_library_advisories COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_library_advisories.py)
set_tests_properties(test_library_advisories PROPERTIES LABELS unit TIMEOUT 60 SKIP_RETURN_CODE 77)
