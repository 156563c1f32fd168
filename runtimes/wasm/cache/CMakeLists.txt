# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_wasm_cache
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES cache.c compilation.c entry.c known.c queue.c settings.c task.c
  LINK base base_io rt_contract rt_cgroup
  LINK_PRIVATE base_json rt_bundle rt_images_digest rt_wasm_description rt_wasm_scan base_state_file)
