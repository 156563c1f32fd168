# SPDX-License-Identifier: Apache-2.0
foreach(stem addresses container facts facts_parse kernel memory oom_watcher swap)
  oarsman_unit_test(test_machine_${stem} LINK agent_machine_info INCLUDE ${PROJECT_SOURCE_DIR}/agent/machine/machine_info)
endforeach()
