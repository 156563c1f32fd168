# SPDX-License-Identifier: Apache-2.0
foreach(stem policy thresholds)
  oarsman_unit_test(test_eviction_${stem} LINK agent_eviction_decide agent_pod_fixture INCLUDE ${PROJECT_SOURCE_DIR}/agent/node/eviction)
endforeach()
oarsman_unit_test(test_eviction_measure LINK agent_eviction agent_eviction_decide agent_pod_fixture
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/node/eviction)
