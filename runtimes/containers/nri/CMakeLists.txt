# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_nri
  SOURCES adjustment.c connection.c event.c launch.c listener.c merge.c messages.c mux.c nri.c plugin.c resources.c
          spec.c updates.c validate.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract rt_init base_protobuf base_json base_io
  LINK_PRIVATE base_yaml)
