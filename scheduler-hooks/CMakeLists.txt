# SPDX-License-Identifier: Apache-2.0
# The pure part (hooks), and the program around it.
file(GLOB hook_files CONFIGURE_DEPENDS hooks/*.c)
oarsman_component(hooks
  SOURCES ${hook_files} admission.c input.c score.c world.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK k8s_types base base_io base_json base_yaml m
  LINK_PRIVATE rt_images)
oarsman_program(oarsman-hooks SOURCES cluster_view.c labeller.c main.c planner.c serve.c webhook.c
  LINK hooks k8s_client base_certificate base_httpd)
