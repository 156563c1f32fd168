# SPDX-License-Identifier: Apache-2.0
# The libraries behind oarsman-unpack and oarsman-erofs.
pkg_check_modules(DECOMPRESSORS REQUIRED IMPORTED_TARGET libisal zlib libzstd liblzma)
find_library(BZIP2_LIBRARY bz2 REQUIRED)

# The agent links this one too, for the blobs that it stores itself.
oarsman_component(rt_unpack_budget
  SOURCES budget.c
  LINK base)

# This library contains no decompressor and no archive parser.
oarsman_component(rt_unpack_tree
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  SOURCES below.c entry.c erofs.c file_writer.c inode.c memory_budget.c tree.c xattr.c
  LINK base rt_unpack_budget)

oarsman_component(rt_unpack
  SOURCES directory.c source.c source_formats.c source_gzip.c stored_layer.c stream.c tar.c unpack.c
  LINK rt_unpack_tree rt_images_digest
  LINK_PRIVATE PkgConfig::DECOMPRESSORS ${BZIP2_LIBRARY} Threads::Threads)
