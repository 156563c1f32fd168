# SPDX-License-Identifier: Apache-2.0
foreach(stem mount_options mount_point state)
  oarsman_unit_test(test_${stem} LINK rt_init base_io base_json base)
endforeach()
