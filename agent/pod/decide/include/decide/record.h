/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h - the state that the agent keeps for one pod. Pure.
 *
 * The durable part is saved on disk (pod/record) and outlives the agent and a reboot. It has the result of admission,
 * each container's restart count, last two runs and back-off, the reason for a stop, and the reported conditions. After
 * a reboot the runtime lists no container, so the record is the pod's only history.
 *
 * The live part (struct pod_live and struct container_live) exists only in memory: the actions in flight, their results
 * and their retries. A new agent starts with an empty one, so every action must be safe to repeat.
 *
 * Apart from the retries and the flags that track I/O, only the functions of update.h change a record. It owns its
 * strings.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/map.h"
#include "base/now.h"
#include "decide/action.h"
#include "decide/containers.h"
#include "decide/health.h"
#include "rt/container.h"

enum { POD_RECORD_VERSION = 1 }; /* of the file format; an older one is read, and a newer one is refused */
enum {
    SAVE_FAILURES_PERSISTENT = 5
}; /* After this many failed saves, a second apart, the disk counts as unwritable. */

enum pod_phase { PHASE_NONE, PHASE_PENDING, PHASE_RUNNING, PHASE_SUCCEEDED, PHASE_FAILED, PHASE_NR };
const char *phase_name(enum pod_phase phase);     /* "Pending"; NULL for PHASE_NONE */
enum pod_phase phase_from_name(const char *name); /* PHASE_NONE when unknown or NULL */
static inline bool phase_is_terminal(enum pod_phase phase)
{
    return phase == PHASE_SUCCEEDED || phase == PHASE_FAILED;
}

enum image_state { IMAGE_UNKNOWN, IMAGE_PRESENT, IMAGE_ABSENT, IMAGE_INVALID };

struct retry { /* the back-off of a failed action; all zero if it has not failed */
    int64_t delay_ms;
    int64_t not_before_boot_ns;
    char *reason; /* of the failure, in CamelCase */
    char *message;
};

/* A container that must not run twice is started only after a record that names its run has been synced to the disk. */
enum run_sync { RUN_SYNC_NONE, RUN_SYNC_NEEDED, RUN_SYNC_IN_FLIGHT, RUN_SYNC_DONE };

/* Why the agent stops a run. It decides what the run's exit means (run_stop.h). */
enum run_stop {
    RUN_STOP_NONE,
    RUN_STOP_POD,          /* The pod ends. */
    RUN_STOP_HOOK,         /* Its postStart hook has failed. */
    RUN_STOP_UNSUPERVISED, /* It has lost its supervisor. */
    RUN_STOP_PROBE,        /* Its liveness or startup probe has failed. */
    RUN_STOP_IMAGE,        /* The spec names another image. */
    RUN_STOP_RESIZE,       /* Its resize policy demands a restart. */
    RUN_STOP_SANDBOX,      /* Its sandbox is lost. */
    RUN_STOP_RESTART_ALL,  /* A RestartAllContainers rule has matched. This includes runs that had already exited. */
    RUN_STOP_REPLACED,     /* An older record or the pod's status shows only that another run follows. */
    RUN_STOP_NR,
};

struct run_oom {         /* See oom.h. */
    uint32_t kills;      /* that no event has reported yet */
    char *last_kill;     /* a description; NULL if there was none */
    int64_t due_boot_ns; /* the earliest time of the next event */
    int32_t interval_s;  /* between events; 0 before the first one */
    bool at_exit;        /* This agent has seen the exit, and the runtime has reported an OOM kill. */
};

struct container_live {
    /* Actions */
    enum pod_act in_flight;          /* ACT_NONE if there is none */
    int64_t in_flight_stop_ms;       /* the grace period of the last stop */
    int64_t began_boot_ns;           /* the start of the last action */
    struct retry pull, create, stop; /* create also covers the configuration and the start */

    /* The images of the next run, in the order of container_image_at() */
    enum image_state image; /* PRESENT: all are present; otherwise the state of the next one */
    size_t images_present;
    char *image_name;           /* the container's own image when these fields were set; NULL before the first check */
    char *image_id, *image_ref; /* of that image */
    char **volume_image_ids;    /* The images that passed the check for its volumes. A tag may move before the mount. */
    uint32_t image_check_sandbox; /* next_sandbox_attempt at the last image check; 0 if there was none */

    /* The current run */
    enum run_sync sync;
    struct moment started, ended;
    struct moment previous_ended; /* the end of the run before it */
    int64_t exit_seen_boot_ns;    /* when this agent first saw the exit; 0 before that */
    struct run_oom oom;
    int64_t stop_boot_ns; /* when this agent recorded or first saw the reason for its stop */
    bool stop_is_pending; /* This agent has recorded the reason, but not acted on it yet. */
    bool pre_stop_has_run;
    bool has_own_verdict; /* A probe of this agent has changed its health. */
    bool end_is_final;    /* The API server shows its exit, and accepts no further run. */

    /* The restart back-off */
    struct moment backoff; /* backoff_wall_ns on both clocks */
    bool skips_backoff;    /* The container has a new image, to which the back-off does not apply. */
    bool backoff_grew;     /* It has grown while this agent has run. */

    /* Events that are sent only once */
    bool reported_backoff, reported_pull_backoff, reported_killing;
};

struct run_resources { /* what a run has while its resize is not applied; CPU in thousandths, memory in bytes */
    bool is_set;
    int64_t cpu_request, cpu_limit, memory_request, memory_limit;
};

struct container_record {
    char *name;
    enum container_kind kind;
    const struct rt_container *current;  /* the newest run; counted, never NULL */
    const struct rt_container *previous; /* the run before it, for lastState; counted, never NULL */
    char *image_ref;                     /* status.imageID of the current run: a digest reference, if it has one */
    uint32_t next_attempt;               /* the number of the next run; no number runs twice */
    int64_t backoff_ms;                  /* the delay of the next restart; 0 before the first one */
    int64_t backoff_wall_ns;             /* when it last grew */
    char *backoff_image;                 /* the image that it applies to; NULL: that of the current run */
    uint32_t backoff_attempt;            /* the run for which it last grew */
    enum run_stop stop;                  /* of the current run */
    bool before_restart_all;             /* The current run precedes a restart of all containers. */
    bool restarts_to_resize;             /* A resize needs a new run. */
    struct run_resources applied;        /* of the current run */
    struct run_health health;            /* of the current run */
    struct container_live live;
};

enum pod_verdict { VERDICT_NONE, VERDICT_ADMITTED, VERDICT_REJECTED, VERDICT_NR };

enum stop_reason {
    STOP_NONE,
    STOP_DELETED,      /* deletionTimestamp */
    STOP_REMOVED,      /* Its source no longer has the pod. */
    STOP_DEADLINE,     /* activeDeadlineSeconds */
    STOP_EVICTED,      /* by the node, for verdict_reason and verdict_message */
    STOP_SANDBOX_LOST, /* With restartPolicy Never, a sandbox that had containers is not re-created. */
    STOP_NR,
};

struct condition_record {
    char *type, *status, *reason, *message; /* reason, message: NULL when empty */
    int64_t transition_wall_ns;
    int64_t observed_generation;
};

struct pod_live {
    struct moment started;           /* start_wall_ns on both clocks */
    bool stop_is_own;                /* This agent has begun the stop, or has deducted the time under an earlier one. */
    int64_t ending_boot_ns;          /* the start of the grace period; as on a kubelet, a new agent restarts it */
    bool awaits_collector;           /* Its stop is or was held until the control plane removes it; see stop_hold.h. */
    int64_t stop_deadline_boot_ns;   /* No hold may move the end of that period past this time; 0 if there is none. */
    int64_t restarted_all_boot_ns;   /* the last restart of all containers; 0 if there was none */
    enum pod_act in_flight[LANE_NR]; /* Each container has a lane of its own. */

    /* A teardown has its own back-off, so that it never waits for that of a failed set-up. */
    struct retry volumes, volumes_teardown;
    struct retry sandbox, sandbox_teardown;
    struct retry api, directory_removal, resize;
    bool keeps_volume_sizes; /* The resize changes none, so it must not undo a remount by the pod itself. */

    struct map volume_readiness; /* name → enum volume_readiness */
    bool volumes_ready;          /* The pod has its directory, and the volumes of its init and regular containers. */
    bool volumes_partly_ready;   /* The same, except for tokens */
    bool volumes_stale;          /* A source of their content has changed since they were last prepared. */
    bool contents_stale;         /* The same since they were last prepared or refreshed. */

    struct map prefetches; /* image → struct prefetch */

    char *unsupported; /* a message that names the pod's unsupported fields, or NULL */
    bool replaced;     /* The reason in unsupported is that the node does the pod's job itself. */
    bool reported_unsupported, reported_network;

    bool shows_sleep;                          /* The condition of sleep.h is true. */
    const struct sleep_explanation *why_awake; /* borrowed: why it is false; NULL if the pod requests no sleep */

    bool has_own_status;   /* This agent has computed a status. */
    bool status_delivered; /* The API server has the latest status. */
    bool api_deleted;      /* The API server has accepted the DELETE request. */

    bool saved;             /* The file is current. */
    bool on_disk;           /* The file has the verdict and the user IDs, so the pod's resources may be created. */
    unsigned save_failures; /* in a row */

    char *resize_refusal;    /* why the desired resources have not been allocated; NULL if no resize is pending */
    bool resize_infeasible;  /* They can never be allocated on this node. */
    int64_t reported_resize; /* the object's generation in the last event about that; 0 if there was none */
};

struct pod_record {
    char *uid, *name, *namespace_;
    enum pod_verdict verdict;               /* of admission */
    char *verdict_reason, *verdict_message; /* of a rejection or an eviction */
    int64_t start_wall_ns;                  /* status.startTime */
    bool restarting_all;                    /* All containers are being stopped for a RestartAllContainers rule. */
    int64_t resizing; /* the generation whose resources are allocated but not yet applied; 0 if there is none */
    int64_t applied_memory_request;         /* of the whole pod until that resize is applied; otherwise 0 */
    bool exclusive_cpus;                    /* The CPU quotas are computed for a pod that has its exclusive CPUs. */
    struct opt_bool account_requests_token; /* It is looked up once, and only for a WebAssembly handler. */
    uint32_t next_sandbox_attempt;
    struct rt_ids users;     /* of the pod's user namespace, until its directory has been removed; may be empty */
    bool had_sandbox;        /* The newest sandbox has been ready. */
    bool may_have_volumes;   /* set by admission, cleared by the teardown */
    bool may_have_directory; /* set by admission, cleared by its removal */
    bool end_is_tentative;   /* A node shutdown has ended or rejected the pod, and the API server may not know. */
    enum stop_reason stop;
    int64_t stop_wall_ns;   /* the start of the stop */
    int64_t stop_grace_ms;  /* counted from live.ending_boot_ns; it is only ever shortened */
    enum pod_phase phase;   /* of the latest status; a terminal phase never changes */
    char *reason, *message; /* of the phase */
    char **pod_ips;         /* NULL-terminated, or NULL */
    struct condition_record *conditions;
    size_t conditions_len, conditions_cap;
    struct container_record *containers; /* in the order of containers_at(), then those no longer in the spec */
    size_t containers_len, containers_cap;
    struct map container_positions; /* by name, counted from 1. A pod with few containers has none. */
    struct pod_live live;
};

struct pod_record *pod_record_new(const char *uid, const char *namespace_, const char *name);
struct pod_record *pod_record_free(struct pod_record *r); /* returns NULL */
DEFINE_CLEANUP(struct pod_record *, pod_record_free)
/*
 * Returns true if the pod was ended from outside, for a reason that no longer holds: its source had removed it, or an
 * earlier agent (from_before) had rejected it, preempted it or terminated it for a shutdown.
 */
bool pod_record_is_remnant(const struct pod_record *r, bool from_before);
/* The lookups return NULL if there is no such entry. The add functions return the existing entry, or a new one. */
struct container_record *pod_record_container(const struct pod_record *r, const char *name);
struct container_record *pod_record_add_container(struct pod_record *r, const char *name, enum container_kind kind);
struct condition_record *pod_record_condition(const struct pod_record *r, const char *type);
struct condition_record *pod_record_add_condition(struct pod_record *r, const char *type);
bool pod_record_is_ready(const struct pod_record *r); /* as last reported */

void record_run(const struct rt_container **dst, const struct rt_container *taken); /* replaces *dst */
void record_string(char **dst, const char *src); /* replaces *dst with a copy; NULL and "" store NULL */
void retry_clear(struct retry *r);
