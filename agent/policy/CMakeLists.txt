# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_policy
  SOURCES compile.c gate.c groups.c plan.c pod.c policy.c sources.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client agent_pod_headers
  LINK_PRIVATE base_io rt_network)
