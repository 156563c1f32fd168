# SPDX-License-Identifier: Apache-2.0
# The registry client is a library only for the tests. The agent does not link it.
oarsman_component(rt_puller
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES challenge.c channel.c download.c exchange.c failures.c fetch.c login.c registry.c request.c route.c
    status.c token.c url.c window.c
  LINK base_http rt_images_wire
  LINK_PRIVATE base_json rt_images_digest rt_images_names)

oarsman_program(oarsman-pull
  SOURCES main.c
  LINK rt_puller base_confine)
