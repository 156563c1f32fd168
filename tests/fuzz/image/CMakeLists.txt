# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_image_ref LINK rt_images base
  TARGETS runtimes/images/names/ref.c)
oarsman_fuzzer(fuzz_image_json LINK rt_images rt_puller rt_images_digest base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/images
  TARGETS runtimes/images/registry/keyring.c runtimes/images/manifest/manifest*.c runtimes/images/store/record.c)
oarsman_fuzzer(fuzz_layer LINK rt_unpack base base_io
  TARGETS runtimes/images/unpack/below.c runtimes/images/unpack/directory.c runtimes/images/unpack/entry.c
    runtimes/images/unpack/source*.c runtimes/images/unpack/tar.c runtimes/images/unpack/unpack.c
    runtimes/images/unpack/xattr.c)
