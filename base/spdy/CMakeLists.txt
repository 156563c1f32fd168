# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(base_spdy
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  SOURCES spdy.c
  LINK base
  LINK_PRIVATE PkgConfig::ZLIB)
