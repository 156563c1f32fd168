# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_grpc_frame SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf/shop_message.c
  INCLUDE ${PROJECT_SOURCE_DIR}/base/grpc ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf LINK base_grpc
  TARGETS base/grpc/grpc_frame.c)
