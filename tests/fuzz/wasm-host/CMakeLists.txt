# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_wasm_config LINK wasm_host_parts base_io base_json base
  INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/../../../runtimes/wasm/oarsman-wasm
  TARGETS runtimes/wasm/oarsman-wasm/bundle.c runtimes/wasm/oarsman-wasm/outbound.c)
