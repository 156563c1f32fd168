# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_json SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base-json/shop.c
  INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/base-json LINK base_json
  TARGETS base/json/*.c tests/unit/base-json/shop.h)
