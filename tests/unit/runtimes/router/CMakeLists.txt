# SPDX-License-Identifier: Apache-2.0
set(contract ${PROJECT_SOURCE_DIR}/tests/integration/contract)
oarsman_unit_test(test_router SOURCES ${contract}/call.c INCLUDE ${contract} LINK rt_router rt_fake base_io)
oarsman_unit_test(test_remote_cgroups LINK rt_sandbox)
