# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/runtimes/containers/sandbox)
oarsman_unit_test(test_namespaces LINK rt_sandbox rt_operation INCLUDE ${private})
oarsman_unit_test(test_run_dir LINK rt_sandbox rt_operation INCLUDE ${private})
oarsman_unit_test(test_sandbox_config LINK rt_sandbox rt_operation INCLUDE ${private})
oarsman_unit_test(test_sandboxes LINK rt_sandbox rt_operation INCLUDE ${private})
