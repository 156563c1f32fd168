# SPDX-License-Identifier: Apache-2.0
foreach(test test_assign test_pinning)
  oarsman_unit_test(${test} LINK agent_pinning agent_config INCLUDE ${PROJECT_SOURCE_DIR}/agent/resources/pinning)
  target_sources(${test} PRIVATE scenario.c)
endforeach()
