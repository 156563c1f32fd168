# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_yaml LINK base_yaml base_json base
  TARGETS base/yaml/*.c)
