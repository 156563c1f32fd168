# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
oarsman_unit_test(test_grpc_frame INCLUDE ${PROJECT_SOURCE_DIR}/base/grpc LINK base_grpc)
oarsman_unit_test(test_grpc_server SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf/shop_message.c INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf
  LINK base_grpc PkgConfig::CURL)
oarsman_unit_test(test_grpc_client SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf/shop_message.c INCLUDE ${PROJECT_SOURCE_DIR}/tests/unit/base/protobuf
  LINK base_grpc base_http)
