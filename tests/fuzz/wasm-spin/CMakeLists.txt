# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_spin_description LINK rt_wasm_spin
  TARGETS runtimes/lib/wasm/spin/*.c)
oarsman_fuzzer(fuzz_spin_placement LINK rt_wasm base_json INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/backends/wasm
  TARGETS runtimes/backends/wasm/placement.c runtimes/lib/wasm/spin/glob.c)
