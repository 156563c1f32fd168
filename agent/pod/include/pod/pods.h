/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods.h - all pods of this node. Sources set the desired pods, and this component makes the node follow.
 *
 *   sources ──pods_set, pods_remove──▶ ┌─────────┐ ──actions──▶ runtime, volumes, files
 *   runtime ──events─────────────────▶ │ a pod's │ ──status, events, delete──▶ cluster
 *   timers  ─────────────────────────▶ │  pass   │ ──record──▶ store
 *                                      └─────────┘
 * Any change marks a pod as dirty, and the next round of the event loop runs one pass over it. A start of the agent
 * reads the records and the runtime's lists, and then runs the same pass.
 */
#pragma once

#include "decide/overcommit.h"
#include "pod/providers.h"
#include "pod/settings.h"

struct pods;

extern struct metric pods_start_seconds; /* from a pod's arrival until it runs */
extern struct metric pods_work_seconds;  /* by operation_type: "create" is the same, and "sync" is one pass */
/* The duration and the period of the check of all logs, which is the only regular visit of all containers. */
extern struct metric pods_log_check_seconds, pods_log_check_interval_seconds;
extern struct metric pods_sleeps, pods_wakeups, pods_thaws;

/* ---- Lifetime ---- */

/* Reads the store, which blocks, and the runtime's lists. settings and ports are borrowed until pods_free(). */
int pods_new(const struct pod_settings *settings, const struct pod_providers *providers, struct pods **ret,
             struct err *err);
/* Starts nothing more, and drops all results. It must precede freeing the providers, which may run the event loop. */
void pods_stop(struct pods *p);
/* The containers keep running. The runtime and the providers must have been freed, or have dropped their operations. */
struct pods *pods_free(struct pods *p);
DEFINE_CLEANUP(struct pods *, pods_free)

/* ---- Inputs ---- */

/* Adds a pod or updates its object, and takes a reference. Pods are identified by their UID. */
void pods_set(struct pods *p, struct k8s_object *pod);
/* The pod's source no longer has it. It is stopped and forgotten, even if other sources are not ready. */
void pods_remove(struct pods *p, const char *uid);
/* Every source has delivered its first complete list. A known pod that is in none of them is an orphan. */
void pods_sources_ready(struct pods *p);
/* The settings have changed, such as the node's addresses or capacity. Every unfinished pod is reconciled. */
void pods_settings_changed(struct pods *p);
/* Something that the pod waits for may have happened. */
void pods_wake(struct pods *p, const char *uid);
/* A session, such as an exec, has begun (1) or ended (-1). The pod does not sleep while it has one. */
void pods_count_session(struct pods *p, const char *uid, int change);
/* An object that the pod refers to has been resolved or has changed. Steps that need it are retried at once. */
void pods_refs_changed(struct pods *p, const char *uid);
/* Stops the pod, which fails with this reason. Only the reason "Evicted" has an event, which gets the annotations if
 * they are not NULL. Returns -ENOENT if there is no such pod. */
int pods_evict(struct pods *p, const char *uid, const char *reason, const char *message,
               const struct json_map *annotations, int64_t grace_ms);
/* The kernel has killed a process. If it was in a container, the pod gets an event. */
struct oom_kill;
void pods_note_oom_kill(struct pods *p, const struct oom_kill *kill);

/* A group has the pods from its priority up to that of the next group. The first one also has those below. */
struct pods_shutdown_group {
    int64_t priority, grace_ms;
};
/* Terminates the pods group by group for a shutdown of the machine, and admits no new ones. groups is sorted by
 * priority, and borrowed until done(). That is called when all final statuses have been sent, or when the time is
 * over. */
void pods_shut_down(struct pods *p, const struct pods_shutdown_group *groups, size_t len, void (*done)(void *user),
                    void *user);
/* Spares the remaining groups, and admits pods again. done() is not called any more. The pods that are terminating go
 * on, and become remnants. */
void pods_cancel_shutdown(struct pods *p);

/* A halt is the other way to prepare for a shutdown. It stops containers and sandboxes, but ends no pod that can run
 * again after the boot. It cannot be cancelled. */
enum halt_group { HALT_WORKLOADS, HALT_INFRASTRUCTURE, HALT_GROUP_NR };
void pods_withdraw(struct pods *p, enum halt_group group); /* Reports its pods as not ready. */
/* Each pod of the group gets its own grace period, up to limit_ms. */
void pods_halt(struct pods *p, enum halt_group group, int64_t limit_ms);
bool pods_have_halted(const struct pods *p); /* of the groups so far */
bool pods_have_containers(const struct pods *p);
bool pods_statuses_are_delivered(const struct pods *p);

/* ---- The memory of a node whose pods may sleep ---- */

struct pods_memory {
    int64_t headroom_bytes; /* down to the nearest eviction threshold; negative beyond it */
    int64_t swap_free_bytes;
    double swap_cost; /* the memory that a byte in swap occupies */
};
struct pods_balance {
    bool is_freeing; /* Pods are being trimmed or stopped in turn, so an eviction may not be needed. */
    bool is_busy;    /* The next call should come within a fraction of a second. */
};
/* Lets waiting pods start and stop as far as they fit, and trims idle ones if memory is low. Pods wait only while
 * pods_on_memory_check() has a callback. */
struct pods_balance pods_balance_memory(struct pods *p, const struct pods_memory *memory);
/* Returns true, and the new amounts, if the node's offer beyond its allocatable resources has changed, or is known for
 * the first time. */
bool pods_update_offer(struct pods *p, const struct pods_memory *memory, struct overcommit_amounts *ret);

/* ---- Callbacks. Each may be NULL. ---- */

/* Called when the functions that take a struct pods_memory should be called soon. */
typedef void (*pods_memory_check_fn)(void *user);
void pods_on_memory_check(struct pods *p, pods_memory_check_fn fn, void *user);
/* Called when nothing is left of a pod. A static pod waits for this if it replaces one of the same name. */
typedef void (*pods_gone_fn)(void *user, const char *uid, const char *namespace_, const char *name);
void pods_on_gone(struct pods *p, pods_gone_fn fn, void *user);
/* Called, possibly many times, if the node's labels or taints would reject a pod but were read before it arrived. The
 * callee reads the Node again, and calls pods_settings_changed() with a newer node_read_boot_ns. Without this callback,
 * the pod is rejected at once. */
typedef void (*pods_stale_node_fn)(void *user);
void pods_on_stale_node(struct pods *p, pods_stale_node_fn fn, void *user);
/* Called when the limits of the cgroup of all pods have been changed. A failure is retried each minute. */
typedef void (*pods_limited_fn)(void *user, const struct err *err);
void pods_on_limited(struct pods *p, pods_limited_fn fn, void *user);
/* Called when the cgroup of all pods has got its limits, with this memory.min and memory.low. */
typedef void (*pods_protected_fn)(void *user, int64_t min_bytes, int64_t low_bytes);
void pods_on_protected(struct pods *p, pods_protected_fn fn, void *user);
/* Writes the limits of the QoS classes again, in case another program has changed them. */
void pods_rewrite_qos_cgroups(struct pods *p);
/* Called after each pass over a pod. */
typedef void (*pods_reconciled_fn)(void *user, const char *uid);
void pods_on_reconciled(struct pods *p, pods_reconciled_fn fn, void *user);
/* Called when the view of a pod may have changed, or the pod has gone. */
void pods_on_changed(struct pods *p, pods_reconciled_fn fn, void *user);

/* ---- Views ---- */

struct pod_sleep_view {
    bool may_sleep, is_asleep;
    bool is_overcommitted;  /* No real resources back its requests. */
    int64_t frozen_boot_ns; /* since when it is frozen; 0 if it runs */
    int64_t saved_bytes;    /* by the current sleep */
    int64_t slept_ns;       /* These two count from the agent's start. */
    uint64_t wakeups;
};
/* Writes a line for each pod that requests sleep: its UID, "Awake", "Reclaimed" or "Frozen", and a sentence. */
void pods_describe_sleep(const struct pods *p, struct buf *out);

struct pod_view { /* borrowed until the next round of the loop */
    const char *uid, *namespace_, *name;
    struct k8s_object *object;           /* NULL for an orphan */
    const struct k8s_pod *pod;           /* the same object */
    const struct k8s_pod *allocated;     /* like pod, but without a resize that is still pending */
    const struct k8s_pod *quarantined;   /* set instead of those three in quarantine, and only for listing it */
    const struct k8s_pod_status *status; /* the latest; NULL before the first one */
    const char *sandbox_id;              /* NULL if no sandbox is ready */
    const char *waits_for;               /* a sentence that says why the pod makes no progress, or NULL */
    struct pod_sleep_view sleep;
    bool has_volumes;  /* Its volumes have been mounted. */
    bool is_evicted;   /* by eviction, not by preemption or a shutdown */
    bool is_abandoned; /* It has been removed and has stopped, but its quarantine prevents the cleanup. */
    bool is_cleaned;   /* It has ended, and has no sandbox, container or volume left. */
    /* See pod_record_is_remnant(). If a source wants the pod again, it starts as a new one once this one has gone. */
    bool is_remnant;
};
size_t pods_len(const struct pods *p);
/* for (size_t i = 0; pods_next(p, &i, &view);) … */
bool pods_next(const struct pods *p, size_t *i, struct pod_view *ret);
/* The same without the finished pods, which have no sandbox, volume or device, and of which there may be thousands. */
bool pods_next_active(const struct pods *p, size_t *i, struct pod_view *ret);
bool pods_find(const struct pods *p, const char *namespace_, const char *name, struct pod_view *ret);
bool pods_find_uid(const struct pods *p, const char *uid, struct pod_view *ret);
/* Appends the timeline of the pod's last start as text. Returns false if there is no such pod. */
bool pods_describe_start(const struct pods *p, const char *uid, struct buf *out);

struct pods_starts {                        /* since the agent's start */
    uint64_t good, failed;                  /* containers */
    uint64_t with_users, with_users_failed; /* sandboxes with a user namespace, as a kubelet counts them */
};
struct pods_starts pods_starts(const struct pods *p);

struct pod_log {
    char path[4096];
    char container_id[128]; /* empty if it is unknown */
    bool running;
};
/* Finds the log of a run. back is 0 for the newest, 1 for the one in lastState, and more for older ones. Returns false
 * if there was no such run. Only the files of the last two runs are sure to exist. */
bool pods_log(const struct pods *p, const char *namespace_, const char *name, const char *container, uint32_t back,
              struct pod_log *ret);
/* Returns the runtime's ID of a running container, borrowed, or NULL. */
const char *pods_running_container(const struct pods *p, const char *namespace_, const char *name,
                                   const char *container);
