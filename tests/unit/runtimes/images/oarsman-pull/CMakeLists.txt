# SPDX-License-Identifier: Apache-2.0
foreach(stem challenge download status window)
  oarsman_unit_test(test_${stem} LINK rt_puller)
endforeach()
