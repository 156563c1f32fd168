# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_image_ref LINK rt_image base
  TARGETS runtimes/lib/image/names/ref.c)
oarsman_fuzzer(fuzz_image_json LINK rt_image rt_puller rt_digest base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/lib/image
  TARGETS runtimes/lib/image/registry/keyring.c runtimes/lib/image/manifest/manifest*.c runtimes/lib/image/store/record.c)
oarsman_fuzzer(fuzz_layer LINK rt_unpack base base_io
  TARGETS runtimes/lib/image/unpack/below.c runtimes/lib/image/unpack/directory.c runtimes/lib/image/unpack/entry.c
    runtimes/lib/image/unpack/source*.c runtimes/lib/image/unpack/tar.c runtimes/lib/image/unpack/unpack.c
    runtimes/lib/image/unpack/xattr.c)
