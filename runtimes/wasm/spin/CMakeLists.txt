# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_wasm_application
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES pattern.c route.c
  LINK base base_json)
oarsman_component(rt_wasm_spin
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES description.c glob.c hosts.c http_trigger.c imports.c listen.c locked.c manifest.c message_trigger.c
    resolve.c template.c
  LINK base rt_contract rt_wasm_application
  LINK_PRIVATE base_io)
