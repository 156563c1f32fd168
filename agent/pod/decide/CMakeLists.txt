# SPDX-License-Identifier: Apache-2.0
# The decisions. What this target links is what it may use: no loop, no clock, no log, no file.
oarsman_component(agent_decide
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES admission.c app_armor.c container_status.c memory.c note.c note_seen.c plan.c record.c resize.c resources.c
          situation.c status.c storage.c unknown_fields.c words.c network_pods.c pull_progress.c
          admit.c boost.c containers.c oom.c plan_stop.c run_stop.c status_shown.c status_sync.c
          ledger.c preemption.c quarantine.c sleep.c virtual_node.c volume_readiness.c
  LINK base base_json k8s_types k8s_writer rt_contract)
