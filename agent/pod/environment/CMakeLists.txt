# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_environment
  SOURCES env_file.c environment.c reference.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base k8s_types
  LINK_PRIVATE agent_decide)
