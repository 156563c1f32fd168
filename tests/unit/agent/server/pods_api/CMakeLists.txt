# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_pod_protobuf LINK agent_pods_api k8s_types base_yaml INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/pods_api)
oarsman_unit_test(test_served_pod LINK agent_pods_api agent_pod k8s_types INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/pods_api)
