# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_json SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base/json/shop.c
  INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/base/json LINK base_json
  TARGETS base/json/json_copy.c base/json/json_decode*.c base/json/json_parse.c base/json/json_scalar.c
    base/json/json_write.c tests/unit/base/json/shop.h)
