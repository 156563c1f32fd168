# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)

oarsman_component(base_confine
  SOURCES confine.c filter.c root.c
  LINK base
  LINK_PRIVATE PkgConfig::SECCOMP)
