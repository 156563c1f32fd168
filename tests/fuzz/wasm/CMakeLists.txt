# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_wasm_scan LINK rt_wasm_scan
  TARGETS runtimes/wasm/scan/kind.c runtimes/wasm/scan/offered.c runtimes/wasm/scan/scan.c)
oarsman_fuzzer(fuzz_wasm_record LINK rt_wasm_cache rt_wasm_description rt_images_digest base_json
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/wasm/cache
  TARGETS runtimes/wasm/cache/entry.c runtimes/wasm/description/description.c)
