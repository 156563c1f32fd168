# SPDX-License-Identifier: Apache-2.0
foreach(stem choose content artifact_entry media merged)
  oarsman_unit_test(test_${stem} SOURCES tree.c LINK rt_wasm_artifact rt_images base_io base
    INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/wasm/artifact)
endforeach()
