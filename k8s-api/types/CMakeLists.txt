# SPDX-License-Identifier: Apache-2.0
# The objects of the Kubernetes API as C structs, and their text forms. Pure: no I/O, no clock, no log.
oarsman_component(k8s_types
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../include
  SOURCES label_selector.c object.c pod_index.c quantity.c tables.c time.c version.c
  LINK base base_json)
