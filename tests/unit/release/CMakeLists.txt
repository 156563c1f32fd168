# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_startup LINK static_startup base)
