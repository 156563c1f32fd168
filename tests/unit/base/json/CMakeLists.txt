# SPDX-License-Identifier: Apache-2.0
foreach(stem json_copy json_decode json_encode json_hash json_type json_write)
  oarsman_unit_test(test_${stem} SOURCES shop.c LINK base_json)
endforeach()
