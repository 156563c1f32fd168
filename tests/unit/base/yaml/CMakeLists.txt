# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_yaml LINK base_yaml base)
oarsman_unit_test(test_yaml_scalar LINK base_yaml base INCLUDE ${PROJECT_SOURCE_DIR}/base/yaml)
