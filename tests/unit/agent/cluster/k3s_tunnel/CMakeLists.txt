# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_multiplexer INCLUDE ${PROJECT_SOURCE_DIR}/agent/cluster/k3s_tunnel LINK agent_k3s_tunnel base_websocket)
