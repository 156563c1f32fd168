# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_protobuf SOURCES shop_message.c LINK base_protobuf)
