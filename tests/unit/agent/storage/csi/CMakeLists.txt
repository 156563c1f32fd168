# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_csi_plan INCLUDE ${PROJECT_SOURCE_DIR}/agent/storage/csi LINK agent_csi base_grpc)
oarsman_unit_test(test_vol_data INCLUDE ${PROJECT_SOURCE_DIR}/agent/storage/csi LINK agent_csi)
oarsman_unit_test(test_migrated LINK agent_csi base_grpc k8s_client)
