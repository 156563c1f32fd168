# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_wasm_scan LINK rt_wasm_scan)
oarsman_fuzzer(fuzz_wasm_record LINK rt_wasm_cache rt_wasm_description rt_digest base_json
  INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/lib/wasm/cache)
