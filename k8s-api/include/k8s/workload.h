/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workload.h - the objects whose controllers make pods: Deployment, ReplicaSet, StatefulSet and DaemonSet of apps/v1,
 * ReplicationController of v1, Job and CronJob of batch/v1. For reading manifests: their status is skipped.
 */
#pragma once

#include "k8s/int_or_string.h"
#include "k8s/meta.h"
#include "k8s/pod_spec.h"

#define K8S_POD_TEMPLATE_FIELDS(F)                     \
    F(embed, k8s_object_meta, metadata, "metadata", 0) \
    F(embed, k8s_pod_spec, spec, "spec", 0)
JSON_STRUCT(k8s_pod_template, K8S_POD_TEMPLATE_FIELDS);

#define K8S_STATEFUL_SET_ORDINALS_FIELDS(F) F(value, int32_t, start, "start", JSON_ALWAYS)
JSON_STRUCT(k8s_stateful_set_ordinals, K8S_STATEFUL_SET_ORDINALS_FIELDS);

#define K8S_ROLLING_UPDATE_FIELDS(F)                                  \
    F(embed, k8s_int_or_string, max_unavailable, "maxUnavailable", 0) \
    F(embed, k8s_int_or_string, max_surge, "maxSurge", 0)
JSON_STRUCT(k8s_rolling_update, K8S_ROLLING_UPDATE_FIELDS);

/* Of a Deployment or a DaemonSet. */
#define K8S_UPDATE_STRATEGY_FIELDS(F)       \
    F(value, const char *, type, "type", 0) \
    F(object, k8s_rolling_update, rolling_update, "rollingUpdate", 0)
JSON_STRUCT(k8s_update_strategy, K8S_UPDATE_STRATEGY_FIELDS);

#define K8S_STATEFUL_SET_ROLLING_UPDATE_FIELDS(F) \
    F(value, int32_t, partition, "partition", 0)  \
    F(embed, k8s_int_or_string, max_unavailable, "maxUnavailable", 0)
JSON_STRUCT(k8s_stateful_set_rolling_update, K8S_STATEFUL_SET_ROLLING_UPDATE_FIELDS);

#define K8S_STATEFUL_SET_STRATEGY_FIELDS(F) \
    F(value, const char *, type, "type", 0) \
    F(object, k8s_stateful_set_rolling_update, rolling_update, "rollingUpdate", 0)
JSON_STRUCT(k8s_stateful_set_strategy, K8S_STATEFUL_SET_STRATEGY_FIELDS);

#define K8S_CLAIM_RETENTION_POLICY_FIELDS(F)               \
    F(value, const char *, when_deleted, "whenDeleted", 0) \
    F(value, const char *, when_scaled, "whenScaled", 0)
JSON_STRUCT(k8s_claim_retention_policy, K8S_CLAIM_RETENTION_POLICY_FIELDS);

#define K8S_DEPLOYMENT_SPEC_FIELDS(F)                                           \
    F(value, struct opt_i32, replicas, "replicas", 0)                           \
    F(object, k8s_label_selector, selector, "selector", JSON_ALWAYS)            \
    F(embed, k8s_pod_template, template, "template", JSON_ALWAYS)               \
    F(embed, k8s_update_strategy, strategy, "strategy", 0)                      \
    F(value, int32_t, min_ready_seconds, "minReadySeconds", 0)                  \
    F(value, struct opt_i32, revision_history_limit, "revisionHistoryLimit", 0) \
    F(value, bool, paused, "paused", 0)                                         \
    F(value, struct opt_i32, progress_deadline_seconds, "progressDeadlineSeconds", 0)
JSON_STRUCT(k8s_deployment_spec, K8S_DEPLOYMENT_SPEC_FIELDS);

#define K8S_REPLICA_SET_SPEC_FIELDS(F)                               \
    F(value, struct opt_i32, replicas, "replicas", 0)                \
    F(value, int32_t, min_ready_seconds, "minReadySeconds", 0)       \
    F(object, k8s_label_selector, selector, "selector", JSON_ALWAYS) \
    F(embed, k8s_pod_template, template, "template", 0)
JSON_STRUCT(k8s_replica_set_spec, K8S_REPLICA_SET_SPEC_FIELDS);

#define K8S_REPLICATION_CONTROLLER_SPEC_FIELDS(F)              \
    F(value, struct opt_i32, replicas, "replicas", 0)          \
    F(value, int32_t, min_ready_seconds, "minReadySeconds", 0) \
    F(value, struct json_map, selector, "selector", 0)         \
    F(embed, k8s_pod_template, template, "template", 0)
JSON_STRUCT(k8s_replication_controller_spec, K8S_REPLICATION_CONTROLLER_SPEC_FIELDS);

#define K8S_DAEMON_SET_SPEC_FIELDS(F)                                   \
    F(object, k8s_label_selector, selector, "selector", JSON_ALWAYS)    \
    F(embed, k8s_pod_template, template, "template", JSON_ALWAYS)       \
    F(embed, k8s_update_strategy, update_strategy, "updateStrategy", 0) \
    F(value, int32_t, min_ready_seconds, "minReadySeconds", 0)          \
    F(value, struct opt_i32, revision_history_limit, "revisionHistoryLimit", 0)
JSON_STRUCT(k8s_daemon_set_spec, K8S_DAEMON_SET_SPEC_FIELDS);

/* A whole PersistentVolumeClaim, as a server writes it into its set. */
#define K8S_STATEFUL_SET_CLAIM_FIELDS(F)                        \
    F(value, const char *, kind, "kind", 0)                     \
    F(value, const char *, api_version, "apiVersion", 0)        \
    F(embed, k8s_object_meta, metadata, "metadata", 0)          \
    F(embed, k8s_persistent_volume_claim_spec, spec, "spec", 0) \
    F(ignored, json_any, status, "status", 0)
JSON_STRUCT(k8s_stateful_set_claim, K8S_STATEFUL_SET_CLAIM_FIELDS);

#define K8S_STATEFUL_SET_SPEC_FIELDS(F)                                                               \
    F(value, struct opt_i32, replicas, "replicas", 0)                                                 \
    F(object, k8s_label_selector, selector, "selector", JSON_ALWAYS)                                  \
    F(embed, k8s_pod_template, template, "template", JSON_ALWAYS)                                     \
    F(objects, k8s_stateful_set_claim, volume_claim_templates, "volumeClaimTemplates", 0)             \
    F(value, const char *, service_name, "serviceName", JSON_ALWAYS)                                  \
    F(value, const char *, pod_management_policy, "podManagementPolicy", 0)                           \
    F(embed, k8s_stateful_set_strategy, update_strategy, "updateStrategy", 0)                         \
    F(value, struct opt_i32, revision_history_limit, "revisionHistoryLimit", 0)                       \
    F(value, int32_t, min_ready_seconds, "minReadySeconds", 0)                                        \
    F(object, k8s_claim_retention_policy, claim_retention, "persistentVolumeClaimRetentionPolicy", 0) \
    F(object, k8s_stateful_set_ordinals, ordinals, "ordinals", 0)
JSON_STRUCT(k8s_stateful_set_spec, K8S_STATEFUL_SET_SPEC_FIELDS);

#define K8S_JOB_SPEC_FIELDS(F)                                                         \
    F(value, struct opt_i32, parallelism, "parallelism", 0)                            \
    F(value, struct opt_i32, completions, "completions", 0)                            \
    F(value, struct opt_i64, active_deadline_seconds, "activeDeadlineSeconds", 0)      \
    F(value, struct json_raw, pod_failure_policy, "podFailurePolicy", 0)               \
    F(value, struct json_raw, success_policy, "successPolicy", 0)                      \
    F(value, struct opt_i32, backoff_limit, "backoffLimit", 0)                         \
    F(value, struct opt_i32, backoff_limit_per_index, "backoffLimitPerIndex", 0)       \
    F(value, struct opt_i32, max_failed_indexes, "maxFailedIndexes", 0)                \
    F(object, k8s_label_selector, selector, "selector", 0)                             \
    F(value, bool, manual_selector, "manualSelector", 0)                               \
    F(embed, k8s_pod_template, template, "template", JSON_ALWAYS)                      \
    F(value, struct opt_i32, ttl_seconds_after_finished, "ttlSecondsAfterFinished", 0) \
    F(value, const char *, completion_mode, "completionMode", 0)                       \
    F(value, struct opt_bool, suspend, "suspend", 0)                                   \
    F(value, const char *, pod_replacement_policy, "podReplacementPolicy", 0)          \
    F(value, const char *, managed_by, "managedBy", 0)                                 \
    F(ignored, json_any, scheduling, "scheduling", 0)
JSON_STRUCT(k8s_job_spec, K8S_JOB_SPEC_FIELDS);

#define K8S_JOB_TEMPLATE_FIELDS(F)                     \
    F(embed, k8s_object_meta, metadata, "metadata", 0) \
    F(embed, k8s_job_spec, spec, "spec", 0)
JSON_STRUCT(k8s_job_template, K8S_JOB_TEMPLATE_FIELDS);

#define K8S_CRON_JOB_SPEC_FIELDS(F)                                                          \
    F(value, const char *, schedule, "schedule", JSON_ALWAYS)                                \
    F(value, const char *, time_zone, "timeZone", 0)                                         \
    F(value, struct opt_i64, starting_deadline_seconds, "startingDeadlineSeconds", 0)        \
    F(value, const char *, concurrency_policy, "concurrencyPolicy", 0)                       \
    F(value, struct opt_bool, suspend, "suspend", 0)                                         \
    F(embed, k8s_job_template, job_template, "jobTemplate", JSON_ALWAYS)                     \
    F(value, struct opt_i32, successful_jobs_history_limit, "successfulJobsHistoryLimit", 0) \
    F(value, struct opt_i32, failed_jobs_history_limit, "failedJobsHistoryLimit", 0)
JSON_STRUCT(k8s_cron_job_spec, K8S_CRON_JOB_SPEC_FIELDS);

#define K8S_WORKLOAD_FIELDS_(F, spec_type)               \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, spec_type, spec, "spec", 0)                 \
    F(ignored, json_any, status, "status", 0)
#define K8S_DEPLOYMENT_FIELDS(F)             K8S_WORKLOAD_FIELDS_(F, k8s_deployment_spec)
#define K8S_REPLICA_SET_FIELDS(F)            K8S_WORKLOAD_FIELDS_(F, k8s_replica_set_spec)
#define K8S_REPLICATION_CONTROLLER_FIELDS(F) K8S_WORKLOAD_FIELDS_(F, k8s_replication_controller_spec)
#define K8S_DAEMON_SET_FIELDS(F)             K8S_WORKLOAD_FIELDS_(F, k8s_daemon_set_spec)
#define K8S_STATEFUL_SET_FIELDS(F)           K8S_WORKLOAD_FIELDS_(F, k8s_stateful_set_spec)
#define K8S_JOB_FIELDS(F)                    K8S_WORKLOAD_FIELDS_(F, k8s_job_spec)
#define K8S_CRON_JOB_FIELDS(F)               K8S_WORKLOAD_FIELDS_(F, k8s_cron_job_spec)
JSON_STRUCT(k8s_deployment, K8S_DEPLOYMENT_FIELDS);
JSON_STRUCT(k8s_replica_set, K8S_REPLICA_SET_FIELDS);
JSON_STRUCT(k8s_replication_controller, K8S_REPLICATION_CONTROLLER_FIELDS);
JSON_STRUCT(k8s_daemon_set, K8S_DAEMON_SET_FIELDS);
JSON_STRUCT(k8s_stateful_set, K8S_STATEFUL_SET_FIELDS);
JSON_STRUCT(k8s_job, K8S_JOB_FIELDS);
JSON_STRUCT(k8s_cron_job, K8S_CRON_JOB_FIELDS);
