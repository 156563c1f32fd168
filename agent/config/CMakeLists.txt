# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_config
  SOURCES api_server.c config.c document.c findings.c fit.c image_flags.c pinning.c print.c reserved_memory.c
    settings.c sizing.c unsupported.c validate.c value.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK agent_config_thresholds base_io base_yaml k8s_types
  LINK_PRIVATE rt_images_names)

# This part is pure, so that the decisions of agent/node/eviction can link it.
oarsman_component(agent_config_thresholds
  SOURCES thresholds.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base k8s_types)
