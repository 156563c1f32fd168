/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workload.h - one struct for Deployment, ReplicaSet, ReplicationController, StatefulSet, DaemonSet, Job and CronJob: a
 * template, and how many pods of it.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct json_paths;
struct json_type;
struct k8s_job_spec;
struct k8s_object;
struct k8s_pod_template;
struct k8s_stateful_set_spec;

struct workload {     /* borrowed from the object */
    const char *at;   /* where its template stands: "spec.template" */
    const char *kind; /* "Deployment" */
    const char *name, *namespace_;
    const struct k8s_pod_template *template;
    int32_t replicas;                        /* wanted; 1 where there is no such field */
    const struct k8s_job_spec *job;          /* NULL: its pods are to run for ever */
    const struct k8s_stateful_set_spec *set; /* NULL: its pods are all alike */
    const char *schedule;                    /* of a CronJob; NULL: none */
    const struct json_paths *noted;          /* k8s_object_unknown(); NULL: none */
};

/* value: of that type. false: it makes no pods. */
bool workload_of(const struct json_type *type, const void *value, struct workload *ret);
bool workload_of_object(const struct k8s_object *object, struct workload *ret);

/*
 * The pod with this name that the workload's controller would create. index: of a StatefulSet's pod, or of a completion
 * of an indexed Job. A pod that should run for ever is restarted when it fails, but not when it succeeds: then its work
 * is done, and no controller here counts replicas. -E2BIG: it is too large.
 */
int workload_pod(const struct workload *w, const char *name, int32_t index, struct k8s_object **ret, struct err *err);

/* ---- the controller of a Job. Pure. Spec: kubernetes.io, "Jobs" ---- */

enum job_run_state { JOB_RUN_ACTIVE, JOB_RUN_SUCCEEDED, JOB_RUN_FAILED };
struct job_run { /* one pod of it */
    enum job_run_state state;
    int32_t index;    /* the completion of an indexed Job */
    int32_t restarts; /* of its containers */
};
enum job_state { JOB_RUNS, JOB_COMPLETE, JOB_FAILED };

/* ret_start: how many pods to start now, if it runs on. */
enum job_state job_next(const struct k8s_job_spec *spec, const struct job_run *runs, size_t len, int32_t *ret_start);
/* The completion of the next pod: the first that no pod works on or has finished. */
int32_t job_next_index(const struct job_run *runs, size_t len);
/* The pause between the last failure and the next pod. */
int64_t job_wait_ms(const struct job_run *runs, size_t len);
