# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_spin_description LINK rt_wasm_spin)
