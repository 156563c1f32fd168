# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_foreign_policy
  SOURCES calico_selector.c foreign_policy.c kinds.c labels.c match.c peers.c source.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client agent_pod
  LINK_PRIVATE base_io)
