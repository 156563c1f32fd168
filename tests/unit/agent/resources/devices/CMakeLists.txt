# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_devices_plan LINK agent_devices_plan INCLUDE ${PROJECT_SOURCE_DIR}/agent/resources/devices)
oarsman_unit_test(test_devices_start LINK agent_devices agent_devices_plan base_grpc base_http
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/resources/devices)
