# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_wasm_artifact LINK rt_wasm_artifact rt_images rt_images_digest base_io base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/images
  TARGETS runtimes/wasm/artifact/*.c)
