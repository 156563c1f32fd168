/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods.h - all pods of this node: what is wanted goes in, what is there follows.
 *
 *   sources ──pods_set, pods_remove──▶ ┌─────────┐ ──actions──▶ runtime, volumes, files
 *   runtime ──events─────────────────▶ │ a pod's │ ──status, events, delete──▶ cluster
 *   timers  ─────────────────────────▶ │  pass   │ ──record──▶ store
 *                                      └─────────┘
 * Anything that changes marks a pod dirty; in the next round of the loop there is one pass over it: note_seen,
 * pod_plan, actions, pod_status (decide/). Starting is recovering: records and the runtime's list are read, and the
 * same pass does the rest.
 */
#pragma once

#include "pod/ports.h"
#include "pod/settings.h"

struct pods;

extern struct metric pods_start_seconds; /* from a pod's arrival until it runs */
extern struct metric pods_work_seconds;  /* "operation_type": create, as above, and sync, a pass over a pod */
/* How long it takes to go through all containers, which is done regularly for their logs alone, and how often. */
extern struct metric pods_look_seconds, pods_look_interval_seconds;

/* settings, ports: borrowed until pods_free(). Reads the store (blocking); asks the runtime for its lists. */
int pods_new(const struct pod_settings *settings, const struct pod_ports *ports, struct pods **ret, struct err *err);
/* From here on nothing is begun: answers that still come lead to nothing. To be called before what pods stand on is
 * freed, which may turn the loop to wait for workers. */
void pods_stop(struct pods *p);
/* What runs, runs on. To be called when nothing that was started can answer any more (the runtime and the ports have
 * been freed or have dropped their operations). NULL */
struct pods *pods_free(struct pods *p);
DEFINE_CLEANUP(struct pods *, pods_free)

/* A pod is wanted, or its object has changed. Takes a reference. Pods are told apart by UID. */
void pods_set(struct pods *p, struct k8s_object *pod);
/* Its source has it no more: it is stopped and forgotten, whatever other sources have yet to list. */
void pods_remove(struct pods *p, const char *uid);
/* fn: called when nothing is left of a pod: a static pod waits until another one of its name has gone. NULL: nobody. */
typedef void (*pods_gone_fn)(void *user, const char *uid, const char *namespace_, const char *name);
void pods_on_gone(struct pods *p, pods_gone_fn fn, void *user);
/* The node's labels or taints speak against a pod, and were read before it came: whoever has them reads them anew, and
 * then calls pods_settings_changed() with a newer node_read_boot_ns. Called again as long as that is due. fn NULL: they
 * are believed as they are. */
typedef void (*pods_doubt_fn)(void *user);
void pods_on_doubt(struct pods *p, pods_doubt_fn fn, void *user);
/* fn is called when the group of all pods has got other limits, or could not (err); that is tried again each minute. */
typedef void (*pods_limited_fn)(void *user, const struct err *err);
void pods_on_limited(struct pods *p, pods_limited_fn fn, void *user);
/* fn is called when the cgroup of all pods has got memory.min and memory.low, which its parent then needs too. */
typedef void (*pods_protected_fn)(void *user, int64_t min_bytes, int64_t low_bytes);
void pods_on_protected(struct pods *p, pods_protected_fn fn, void *user);
/* fn is called after each pass over a pod. It may be NULL. */
typedef void (*pods_reconciled_fn)(void *user, const char *uid);
void pods_on_reconciled(struct pods *p, pods_reconciled_fn fn, void *user);
/* Every source has delivered its first complete list: what is known and in none of them is an orphan. */
void pods_sources_ready(struct pods *p);
/* settings have changed (addresses, capacity …): every pod that has not finished is reconciled. */
void pods_settings_changed(struct pods *p);
/* More is known of what the pod refers to, or something has changed: what failed for want of it is tried at once. */
void pods_refs_changed(struct pods *p, const char *uid);
/* Rejected pods apart, phase Failed with this reason. annotations: of the event, which "Evicted" pods get; NULL: none.
 * -ENOENT: no such pod. */
int pods_evict(struct pods *p, const char *uid, const char *reason, const char *message,
               const struct json_map *annotations, int64_t grace_ms);
/* The kernel has killed a process. If it was in a container, the pod gets an event. */
struct oom_kill;
void pods_note_oom_kill(struct pods *p, const struct oom_kill *kill);
/* The machine goes down: no pod is taken on, and those that are here have failed, Terminated, one group after the
 * other. A group has those of its priority and above, up to the next one's; the first has those below, too. Sorted by
 * priority; borrowed until done(), which comes when all have ended and the cluster knows, or when the time is over. */
struct pods_group {
    int64_t priority, grace_ms;
};
void pods_shut_down(struct pods *p, const struct pods_group *groups, size_t len, void (*done)(void *user), void *user);

/* ---- reading ---- */

struct pod_view { /* borrowed until the next round of the loop */
    const char *uid, *namespace_, *name;
    struct k8s_object *object;           /* NULL: an orphan whose object is unknown */
    const struct k8s_pod *pod;           /* likewise; the same as a pod */
    const struct k8s_pod *allocated;     /* like pod, but without a resize that is still pending */
    const struct k8s_pod_status *status; /* as computed last; NULL: not yet */
    const char *sandbox_id;              /* NULL: none is ready */
    const char *waits_for;               /* a sentence for people; NULL: for nothing */
    bool has_volumes;                    /* its volumes have been mounted */
    bool is_evicted;                     /* by eviction, not by preemption or a shutdown */
    bool is_cleaned;                     /* it is over, and nothing of it is left on this machine */
    /* What has ended it is past (its source had it no more, the machine went down): should it be wanted again, then as
     * a new one, when nothing is left of this. */
    bool is_remnant;
};
size_t pods_len(const struct pods *p);
struct pods_starts { /* of containers, since the agent runs */
    uint64_t good, failed;
    uint64_t with_users,
        with_users_failed; /* of sandboxes with a user namespace of their own, as a kubelet counts them */
};
struct pods_starts pods_starts(const struct pods *p);
/* for (size_t i = 0; pods_next(p, &i, &view);) … */
bool pods_next(const struct pods *p, size_t *i, struct pod_view *ret);
/* The same without the finished pods, which have no sandbox, volume or device, and of which there may be thousands. */
bool pods_next_active(const struct pods *p, size_t *i, struct pod_view *ret);
bool pods_find(const struct pods *p, const char *namespace_, const char *name, struct pod_view *ret);
bool pods_find_uid(const struct pods *p, const char *uid, struct pod_view *ret);

struct pod_log { /* where a container's log lies */
    char path[4096];
    char container_id[128]; /* of the run; "": unknown */
    bool running;
};
/* back: of so many runs before. false: there was no such run; the log of one more than one back may be gone. Pure. */
bool pods_log(const struct pods *p, const char *namespace_, const char *name, const char *container, uint32_t back,
              struct pod_log *ret);
/* The runtime's id of a running container; NULL: none. Borrowed. */
const char *pods_running_container(const struct pods *p, const char *namespace_, const char *name,
                                   const char *container);
