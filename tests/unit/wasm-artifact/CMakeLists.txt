# SPDX-License-Identifier: Apache-2.0
foreach(stem choose content entry media merged)
  oarsman_unit_test(test_${stem} SOURCES tree.c LINK rt_wasm_artifact rt_image base_io base
    INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/lib/wasm/artifact)
endforeach()
