# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_volume_manager
  SOURCES access.c detached.c expiry.c manager.c origins.c programs.c repair.c set_up.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK agent_volume
  LINK_PRIVATE agent_csi agent_translate rt_selinux_labels)
