# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_plugins LINK agent_plugins base_grpc)
