# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_nri LINK rt_nri INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/containers/nri)
