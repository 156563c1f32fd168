# SPDX-License-Identifier: Apache-2.0
# agent_pod_headers: what others plug into. agent_pod: what acts; whoever links it chooses the loop and the
# clock (base_io, or a simulator's).
add_library(agent_pod_headers INTERFACE)
target_include_directories(agent_pod_headers INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/../include)
target_link_libraries(agent_pod_headers INTERFACE agent_decide agent_environment rt_contract rt_image_names)

oarsman_component(agent_translate
  SOURCES dns.c rlimit_policy.c selinux.c translate.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  LINK base agent_pod_headers
  LINK_PRIVATE base_yaml rt_wasm_words)

oarsman_component(agent_pod
  SOURCES act.c backend.c boost.c create.c hook.c image.c log_rotate.c pinning.c pods.c reconcile.c report.c resources.c shutdown.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  LINK base agent_pod_headers agent_translate agent_record_codec k8s_writer)
