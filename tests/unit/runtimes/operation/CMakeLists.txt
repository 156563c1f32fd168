# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_task LINK rt_operation)
