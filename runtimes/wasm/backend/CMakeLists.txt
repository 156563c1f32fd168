# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_wasm_backend
  SOURCES application.c bundle.c files.c filter.c placement.c renew.c search.c settings.c spec.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  LINK rt_contract rt_container rt_cgroup rt_bundle rt_images rt_wasm_artifact rt_wasm_cache rt_wasm_spin base_io
  LINK_PRIVATE base_json rt_images_digest)
