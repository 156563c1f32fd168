# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_credentials
  SOURCES credentials.c provider.c provider_config.c provider_response.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io k8s_types agent_environment rt_contract
  LINK_PRIVATE base_yaml rt_images)
