# SPDX-License-Identifier: Apache-2.0
if(NOT OARSMAN_SANITIZE) # A build with sanitizers has no seccomp filter.
  oarsman_unit_test(test_confine LINK base_confine)
  set_tests_properties(test_confine PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
else() # clang-tidy takes its flags from this build.
  add_library(test_confine OBJECT EXCLUDE_FROM_ALL test_confine.c)
  target_link_libraries(test_confine PRIVATE base_confine fact oarsman_flags)
endif()
