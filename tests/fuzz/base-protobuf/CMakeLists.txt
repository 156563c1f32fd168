# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_protobuf SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf/shop_message.c
  INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf LINK base_protobuf
  TARGETS base/protobuf/protobuf.c)
