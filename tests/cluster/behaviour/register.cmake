# SPDX-License-Identifier: Apache-2.0
# Registers the tests of each script in this directory from its "# test:" and "# oracle:" lines, which README.md describes.
# ctest runs this file, so add_test() has its short form. Labels such as "tier=ci" carry the settings that ctest has no
# property for to tests/runner/plan.py.
cmake_policy(VERSION 3.22)

# Sets the variables HEADER_<KEYWORD> from one line of a script.
macro(parse_header_line script line flags single_values multiple_values)
  string(REGEX REPLACE "^# [a-z]+:" "" words "${line}")
  separate_arguments(words UNIX_COMMAND "${words}")
  cmake_parse_arguments(HEADER "${flags}" "${single_values}" "${multiple_values}" ${words})
  if(DEFINED HEADER_UNPARSED_ARGUMENTS OR DEFINED HEADER_KEYWORDS_MISSING_VALUES)
    message(FATAL_ERROR "${script}: a keyword is unknown or lacks its value in the line: ${line}")
  endif()
endmacro()

# Sets plain_needs and plain_serial if the line is not for a variant.
function(register_cluster_test script line)
  parse_header_line("${script}" "${line}" SERIAL "VARIANT;TIER;TIMEOUT;CORES;LOCK" "ARGUMENTS;ENVIRONMENT;NEEDS;CRASHES")
  get_filename_component(name "${script}" NAME)
  if(DEFINED HEADER_VARIANT)
    string(APPEND name _${HEADER_VARIANT})
  else()
    set(plain_needs "${HEADER_NEEDS}" PARENT_SCOPE)
    set(plain_serial ${HEADER_SERIAL} PARENT_SCOPE)
  endif()
  if(NOT DEFINED HEADER_TIMEOUT)
    set(HEADER_TIMEOUT 400)
  endif()
  set(labels cluster)
  foreach(keyword TIER NEEDS CORES CRASHES)
    string(TOLOWER ${keyword} key)
    foreach(value IN LISTS HEADER_${keyword})
      list(APPEND labels "${key}=${value}")
    endforeach()
  endforeach()
  set(environment "OARSMAN=${behaviour_agent}" ${HEADER_ENVIRONMENT})

  add_test(cluster_${name} "${script}" ${HEADER_ARGUMENTS})
  set_tests_properties(cluster_${name} PROPERTIES LABELS "${labels}" TIMEOUT ${HEADER_TIMEOUT} SKIP_RETURN_CODE 77
    RUN_SERIAL ${HEADER_SERIAL} ENVIRONMENT "${environment}")
  if(DEFINED HEADER_LOCK)
    set_tests_properties(cluster_${name} PROPERTIES RESOURCE_LOCK ${HEADER_LOCK})
  endif()
endfunction()

function(register_oracle_test script needs serial)
  file(STRINGS "${script}" line REGEX "^# oracle:" ENCODING UTF-8)
  parse_header_line("${script}" "${line}" "" "" NEEDS)
  get_filename_component(name "${script}" NAME)
  set(labels oracle)
  foreach(step IN LISTS needs HEADER_NEEDS)
    list(APPEND labels needs=${step})
  endforeach()
  get_filename_component(run "${behaviour_directory}/../oracle/run" ABSOLUTE)

  add_test(oracle_${name} "${run}" ${name})
  set_tests_properties(oracle_${name} PROPERTIES LABELS "${labels}" TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL ${serial}
    REQUIRED_FILES "${script}")
endfunction()

function(register_script script)
  set(plain_needs "")
  set(plain_serial FALSE)
  file(STRINGS "${script}" lines REGEX "^# test:" ENCODING UTF-8)
  if(NOT lines)
    set(lines "# test:")
  endif()
  foreach(line IN LISTS lines)
    register_cluster_test("${script}" "${line}")
  endforeach()

  file(STRINGS "${script}" only_for_oarsman REGEX "^oarsman_only_test " ENCODING UTF-8)
  if(NOT only_for_oarsman)
    register_oracle_test("${script}" "${plain_needs}" ${plain_serial})
  endif()
endfunction()

file(GLOB names LIST_DIRECTORIES false RELATIVE "${behaviour_directory}" "${behaviour_directory}/*")
list(FILTER names EXCLUDE REGEX "[.~]") # Libraries, data and an editor's backups are not tests.
foreach(name IN LISTS names)
  register_script("${behaviour_directory}/${name}")
endforeach()
