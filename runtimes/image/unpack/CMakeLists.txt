# SPDX-License-Identifier: Apache-2.0
# The unpacker: a library for tests and the fuzzer, and the program that confines itself and calls it.
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive>=3.3)

oarsman_component(rt_unpack
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES stream.c tar.c tree.c unpack.c
  LINK base rt_digest PkgConfig::ARCHIVE)

oarsman_program(oarsman-unpack
  SOURCES main.c confine.c
  LINK rt_unpack rt_seccomp_self)
