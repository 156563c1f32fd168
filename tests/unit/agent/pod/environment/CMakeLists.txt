# SPDX-License-Identifier: Apache-2.0
foreach(stem environment expand field file reference services)
  oarsman_unit_test(test_env_${stem} SOURCES fixture.c LINK agent_environment)
endforeach()
