# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_image_ref LINK rt_image base)
oarsman_fuzzer(fuzz_image_json LINK rt_image rt_digest base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/lib/image)
oarsman_fuzzer(fuzz_layer LINK rt_unpack base base_io)
