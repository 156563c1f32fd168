/* SPDX-License-Identifier: Apache-2.0 */
/* worker.h - the state of one pod, which is called its worker, and the set of all workers. */
#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "decide/address_wait.h"
#include "decide/admission.h"
#include "decide/drain.h"
#include "decide/resources.h"
#include "decide/status_sync.h"
#include "decide/stop_hold.h"
#include "decide/timeline.h"
#include "pod/pods.h"

struct worker_admission {        /* manager/admission.c */
    int64_t arrival_boot_ns;     /* when admission was first tried; 0 if an earlier agent admitted the pod */
    struct ledger_requests held; /* as of the last pass, if has_held */
    bool has_held;
    uint64_t reservation;    /* See struct ledger_pod. */
    bool is_awaited;         /* likewise */
    bool is_preempted;       /* by this agent */
    int64_t wake_boot_ns;    /* when the wait for a stopping pod ends; 0 if there is none */
    bool support_is_checked; /* The current spec has been checked for unsupported fields. */
    bool fields_are_checked; /* An object from the source has been checked for unknown fields. */
};

struct worker_address { /* network_policy.c */
    bool has_sandbox;
    uint32_t sandbox_attempt; /* to which the wait applies */
    struct address_wait wait;
};

struct worker_backend {         /* backend.c */
    struct rt_runtime *runtime; /* set from the first pass on */
    bool is_unreachable;        /* at the last pass */
    bool has_foreign_images;    /* An image action of an earlier backend has not been discarded yet. */
};

struct worker_boost { /* boost.c */
    bool is_used;     /* A run of the pod has been boosted. */
    bool in_flight;
    unsigned failures;
    const char *cause; /* of the last step */
    int64_t retry_boot_ns;
    int64_t pod_quota_us; /* of the pod's cgroup; 0 if unknown */
};

struct worker_checkpoint {       /* checkpoint.c */
    uint64_t hash;               /* of the record on disk; 0 if there is none */
    int64_t dirty_since_boot_ns; /* 0 if the file is current */
    bool object_is_dirty;
    bool in_flight;
    char *error; /* of the last save, as it was logged; NULL if it succeeded */
};

struct worker_exits { /* termination_message.c. Both maps have the containers' IDs as keys. */
    struct map known; /* the runtime's exited containers, with their termination messages; counted */
    struct map reads; /* of the messages that are not known yet */
};

struct worker_qos_share { /* qos_cgroups.c: what the pod adds to the cgroup of its QoS class */
    int64_t cpu_milli;
    struct memory_controls memory;
};

struct worker_traffic { /* traffic.c */
    bool has_seen_stop; /* The decision to hold the stop has been made. */
    bool is_holding;
    bool has_drained;
    bool is_sampling;
    int64_t wake_boot_ns;  /* the time of the next sample */
    uint32_t next_attempt; /* The loss of an earlier sandbox has had its hold. */
    struct stop_hold hold;
    struct drain drain;
};

struct worker_warnings { /* the hash of the last event of each subject; see worker_warning_is_new() */
    uint64_t confirmation, devices, foreign_policy_stops, foreign_policy_waits, network_policy, pinning, unknown_fields;
    uint64_t unreachable;
};

struct pod_worker {
    struct pods *pods;
    struct pod_record *record;
    struct list tasks; /* struct pod_task */
    struct map stops;  /* container name → the number of tasks that can stop it */

    /* The pod as its source has it */
    struct k8s_object *object;  /* with the allocated resources; NULL for an orphan */
    struct k8s_object *desired; /* the source's version while it has other resources than the allocated ones */
    int64_t desired_since_boot_ns;
    struct opt_i64 orphan_grace_ms; /* set if the object is in quarantine */
    bool in_source;
    bool is_removed; /* Its source has reported that the pod no longer exists. */

    /* Indexes and scheduling of passes */
    struct list dirty;            /* in pods->dirty */
    struct list waiting;          /* in pods->waiting */
    struct pod_worker *same_name; /* the next pod with this namespace and name */
    struct loop_timer wake;       /* the next deadline */

    /* Results of the last pass */
    char *waits_for; /* a sentence that says why the pod makes no progress, or NULL */
    bool has_containers;
    bool has_probes;
    bool is_wanted; /* Its source listed it, and it was not ending. */
    bool has_ended; /* Its containers and its sandbox had stopped for good. */

    struct status_sync status;
    struct loop_timer status_verification; /* status.c */
    bool status_is_denied;                 /* status.c: there was a 401 or 403 since the last success */
    bool has_been_running;                 /* status.c: this agent has computed that phase */
    struct pod_timeline timeline;
    struct worker_address address;
    struct worker_admission admission;
    struct worker_backend backend;
    struct worker_boost boost;
    struct worker_checkpoint checkpoint;
    struct worker_exits exits;
    struct worker_qos_share qos_share;
    struct worker_traffic traffic;
    struct worker_sleep *sleep; /* sleep.c; NULL until the pod requests sleep */
    int sessions;               /* See pods_count_session(). */
    bool sleep_request_is_read; /* from the current annotations and RuntimeClass */
    bool is_probing;
    struct worker_warnings warnings;
    bool user_namespace_failed; /* The start of the current sandbox has been counted as failed. */
    bool log_links_are_checked; /* for the containers that an earlier agent has started */
    bool logs_are_reclaimed;    /* The pod has finished, and disk pressure has cost it its logs. */
    bool shutdown_is_cancelled; /* A shutdown that did not happen has terminated or rejected the pod. */
    bool is_forgotten;          /* No pass runs any more. The worker is freed once its logs are gone. */
};

struct pods_qos_cgroups {          /* qos_cgroups.c */
    int64_t burstable_milli;       /* the sum over all pods */
    int64_t burstable_max_milli;   /* set by overcommit.c; 0: no limit */
    struct memory_controls memory; /* the sum of all pods' protections */
    struct qos_groups applied;
    bool in_flight;
    enum qos writing; /* the cgroup and the values of the update in flight */
    struct rt_resources written;
    bool rewrite[QOS_NR]; /* It is written even if its limits have not changed. */
    bool failed[QOS_NR];  /* The cgroup waits for the retry timer. */
    struct loop_timer retry;
    pods_limited_fn on_limited; /* may be NULL */
    void *limited_user;
    pods_protected_fn on_protected; /* may be NULL */
    void *protected_user;
};

struct pods_shutdown { /* manager/shutdown.c */
    bool has_begun;
    const struct pods_shutdown_group *groups;
    size_t groups_len, group; /* group: the index of the one that is being stopped */
    int64_t deadline_boot_ms;
    int64_t overtime_ms; /* how long the release of CSI volumes has delayed groups beyond their deadlines */
    struct loop_timer poll;
    void (*done)(void *user);
    void *user;
};

struct pods_halt { /* manager/halt.c */
    bool has_withdrawn[HALT_GROUP_NR];
    int64_t deadline_boot_ns[HALT_GROUP_NR]; /* 0 before the group's turn */
};

struct pods {
    const struct pod_settings *settings;
    const struct pod_providers *providers;
    struct map workers; /* by UID */
    /* A node can have thousands of finished pods. Whatever runs for each pod or event uses one of these indexes. */
    struct map active;             /* by UID: the pods that were not finished at their last pass */
    struct map by_name;            /* by "namespace/name": the first of a chain */
    struct list waiting;           /* the pods that wait for admission or for a resize */
    struct list dirty;             /* the pods that need a pass */
    struct map quarantined;        /* by UID; see manager/quarantine.c */
    struct map asleep_by_address;  /* sleep.c */
    struct overcommit_offer offer; /* This and the next two belong to overcommit.c. */
    int64_t first_offer_boot_ns;
    bool has_offered;
    int64_t turn_boot_ns; /* wake_budget.c: the last turn, or 0 */
    uint64_t last_reservation;
    struct loop_defer round;
    struct list detached_tasks; /* those whose worker has been freed */
    bool is_stopped;            /* No pass runs any more. */
    bool sources_ready;
    struct loop_timer first_list; /* While it runs, pods without a sandbox wait for the API server. */
    struct loop_timer log_check;
    int64_t log_check_boot_ns; /* of the last check; 0: never */
    size_t log_removals;       /* those of manager/reclaim.c that are in flight */
    struct pods_shutdown shutdown;
    struct pods_halt halt;
    struct pods_qos_cgroups qos_cgroups;
    struct pods_starts starts;
    /* These callbacks may be NULL. */
    pods_gone_fn on_gone;
    void *gone_user;
    pods_stale_node_fn on_stale_node;
    void *stale_node_user;
    pods_reconciled_fn on_reconciled;
    void *reconciled_user;
    pods_reconciled_fn on_changed;
    void *changed_user;
    pods_memory_check_fn on_memory_check;
    void *memory_check_user;
};

/* Creates a worker and adds it to the indexes. It takes the record. */
struct pod_worker *worker_new(struct pods *p, struct pod_record *record);
void worker_free(struct pod_worker *w);
/* Gives a pod that is known only by its UID its names. Either may be NULL. */
void worker_set_name(struct pod_worker *w, const char *namespace_, const char *name);
/* Updates the indexes after a pass. A finished pod has only its record and logs left, and nothing to send. */
void worker_index(struct pod_worker *w, bool is_finished);

struct pod_worker *worker_get(const struct pods *p, const char *uid); /* NULL if there is none */
/* Prefers the pod that a source lists, because its predecessor of the same name may still be terminating. */
struct pod_worker *worker_get_by_name(const struct pods *p, const char *namespace_, const char *name);
/* Iterators that start with *i = 0 and end with NULL. The second one skips finished pods. */
struct pod_worker *worker_next(const struct pods *p, size_t *i);
struct pod_worker *worker_next_active(const struct pods *p, size_t *i);

/* Schedules a pass for the next round of the loop. */
void worker_dirty(struct pod_worker *w);
/* Schedules a pass for each pod that waits for free resources: new pods by age, then resizes by importance. */
void pods_wake_waiting(struct pods *p);

static inline const struct k8s_pod *worker_pod(const struct pod_worker *w)
{
    return w->object ? K8S_OBJECT_AS(w->object, k8s_pod) : NULL;
}

/* Returns the receiver of the pod's status and deletion. */
static inline struct pod_cluster *pods_cluster_of(const struct pods *p, const struct k8s_pod *pod)
{
    return p->providers->mirrors && pod && pod_is_static(pod) ? p->providers->mirrors : p->providers->cluster;
}

static inline struct pod_cluster *worker_cluster(const struct pod_worker *w)
{
    return pods_cluster_of(w->pods, worker_pod(w));
}
void pods_notify_change(const struct pods *p, const char *uid); /* See pods_on_changed(). */
void pods_request_memory_check(const struct pods *p);           /* See pods_on_memory_check(). */
