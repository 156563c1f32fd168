# SPDX-License-Identifier: Apache-2.0
oarsman_component(rt_selinux_labels
  SOURCES label.c policy.c relabel.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract base_io)
