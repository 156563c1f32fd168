# SPDX-License-Identifier: Apache-2.0
# The decisions. What this target links is what it may use: no loop, no clock, no log, no file.
oarsman_component(agent_decide
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  SOURCES backoff.c container_state.c health.c reasons.c record.c
          spec/app_armor.c spec/containers.c spec/extra.c spec/memory.c spec/resources.c spec/sleep_request.c
          spec/storage.c
          admission/admission.c admission/features.c admission/ledger.c admission/network_pods.c admission/node_selector.c
          admission/overcommit.c admission/preemption.c admission/unknown_fields.c admission/unsupported.c
          admission/virtual_node.c
          update/action.c update/observed.c update/oom.c update/reported_status.c update/restart_all.c
          update/shutdown.c update/update.c
          plan/address_wait.c plan/boost.c plan/cleanup.c plan/confirmation.c plan/containers.c plan/drain.c plan/halt.c
          plan/head_start.c plan/plan.c plan/prefetch.c plan/resize.c plan/run_stop.c plan/sleep.c plan/stop.c
          plan/stop_hold.c plan/volume_readiness.c plan/volumes.c plan/wake_budget.c
          status/container_status.c status/news.c status/pull_progress.c status/quarantine.c status/shown.c
          status/status.c status/sync.c
          timeline/describe.c timeline/timeline.c
  LINK base base_json k8s_types k8s_writer rt_contract)
