# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_action
  SOURCES action.c cleanup.c container_create.c container_logs.c container_remove.c container_start.c container_stop.c
          image.c resize.c sandbox.c volumes.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK agent_worker
  LINK_PRIVATE agent_translate)
