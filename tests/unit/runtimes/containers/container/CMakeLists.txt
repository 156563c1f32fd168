# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/containers/container)
oarsman_unit_test(test_signal_name LINK rt_container rt_operation INCLUDE ${private})
oarsman_unit_test(test_runtime_command LINK rt_container rt_operation INCLUDE ${private})
oarsman_unit_test(test_record LINK rt_container rt_operation INCLUDE ${private})
oarsman_unit_test(test_container LINK rt_container rt_operation INCLUDE ${private})
oarsman_unit_test(test_config_copy LINK rt_container rt_operation INCLUDE ${private})
oarsman_unit_test(test_method LINK rt_container rt_operation)
