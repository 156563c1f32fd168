# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_translate
  SOURCES dns.c mount_hints.c rlimit_policy.c security.c selinux.c sysctls.c translate.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_pod
  LINK_PRIVATE base_yaml rt_wasm)
