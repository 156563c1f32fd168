# SPDX-License-Identifier: Apache-2.0
# The two helper programs, each with a library for the tests and fuzzers. Both start once per layer, so they link only
# small libraries.
pkg_check_modules(DECOMPRESSORS REQUIRED IMPORTED_TARGET libisal zlib libzstd liblzma)
find_library(BZIP2_LIBRARY bz2 REQUIRED)

# This library contains no decompressor and no archive parser.
oarsman_component(rt_layer_tree
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES below.c budget.c entry.c erofs.c file_writer.c inode.c tree.c xattr.c
  LINK base)

oarsman_component(rt_unpack
  SOURCES directory.c source.c source_formats.c source_gzip.c stored_layer.c stream.c tar.c unpack.c
  LINK rt_layer_tree rt_digest
  LINK_PRIVATE PkgConfig::DECOMPRESSORS ${BZIP2_LIBRARY} Threads::Threads)

oarsman_component(rt_unpack_confine
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES confine.c
  LINK rt_seccomp_self)

oarsman_program(oarsman-erofs
  SOURCES erofs_main.c
  LINK rt_layer_tree rt_unpack_confine)

oarsman_program(oarsman-unpack
  SOURCES main.c
  LINK rt_unpack rt_unpack_confine)
add_dependencies(oarsman-unpack oarsman-erofs)
