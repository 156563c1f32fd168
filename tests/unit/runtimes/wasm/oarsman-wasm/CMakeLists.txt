# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/wasm/oarsman-wasm)
foreach(stem bundle dirs outbound permissions)
  oarsman_unit_test(test_${stem} LINK wasm_host_parts base_io base_json base INCLUDE ${private})
endforeach()
target_link_options(test_dirs PRIVATE -Wl,--wrap=fstatat64)
oarsman_unit_test(test_filters LINK wasm_host_filters base INCLUDE ${private})
