# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_pod
  SOURCES accounting.c admission.c halt.c log_rotate.c pods.c quarantine.c reclaim.c reconcile.c recover.c shutdown.c views.c
  LINK base agent_pod_headers agent_translate agent_record_codec
  LINK_PRIVATE agent_pod_action agent_pod_worker)
