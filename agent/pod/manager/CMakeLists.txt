# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_manager
  SOURCES accounting.c admission.c halt.c log_rotate.c pods.c quarantine.c reclaim.c reconcile.c recover.c shutdown.c views.c
  LINK base agent_pod agent_translate agent_record
  LINK_PRIVATE agent_action agent_worker)
