# SPDX-License-Identifier: Apache-2.0
foreach(stem layout registry users)
  oarsman_unit_test(test_instance_${stem} LINK agent_instance)
endforeach()
