# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_policy
  SOURCES admission.c budget.c client_match.c compile.c drops.c entry.c explain.c gate.c groups.c host_ports.c
    inquiry.c owners.c plan.c pod.c policy.c remedy_events.c selector.c sources.c stand_in.c stored.c update.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client agent_pod
  LINK_PRIVATE agent_events base_io network)
