# SPDX-License-Identifier: Apache-2.0
foreach(stem capability mounts own process user volumes)
  oarsman_unit_test(test_${stem} LINK rt_bundle)
endforeach()
