# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_correlate LINK agent_events INCLUDE ${PROJECT_SOURCE_DIR}/agent/cluster/events)
oarsman_unit_test(test_event_queue LINK agent_events k8s_client)
