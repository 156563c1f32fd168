# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_waker LINK rt_waker rt_contract INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/waker)
