# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)

oarsman_component(rt_confine
  SOURCES confine.c filter.c root.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base
  LINK_PRIVATE PkgConfig::SECCOMP)
