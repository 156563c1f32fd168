# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_pod_protobuf LINK agent_pods_api k8s_types base_yaml INCLUDE ${PROJECT_SOURCE_DIR}/agent/pods_api)
