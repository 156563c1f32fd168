# SPDX-License-Identifier: Apache-2.0
# The pattern leaves out imports.c, which reads no description.
oarsman_fuzzer(fuzz_spin_description LINK rt_wasm_spin
  TARGETS runtimes/wasm/spin/[^i]*.c)
oarsman_fuzzer(fuzz_spin_placement LINK rt_wasm_backend base_json INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/wasm/backend
  TARGETS runtimes/wasm/backend/placement.c runtimes/wasm/spin/glob.c)
