# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_wasm_scan LINK rt_wasm_scan
  TARGETS runtimes/lib/wasm/scan/kind.c runtimes/lib/wasm/scan/offered.c runtimes/lib/wasm/scan/scan.c)
oarsman_fuzzer(fuzz_wasm_record LINK rt_wasm_cache rt_wasm_description rt_digest base_json
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/wasm/cache
  TARGETS runtimes/lib/wasm/cache/entry.c runtimes/lib/wasm/description/description.c)
