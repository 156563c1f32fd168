# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/wasm/cache)
foreach(stem compilation cache_entry known queue settings)
  oarsman_unit_test(test_${stem} LINK rt_wasm_cache rt_wasm_description rt_images_digest base_json INCLUDE ${private})
endforeach()
