/* SPDX-License-Identifier: Apache-2.0 */
/*
 * record.h - what must be remembered about one pod.
 *
 * The durable part goes to disk (pod/record/) and outlives the agent and the machine's boot: the verdict of
 * admission, how often each container was started and how its last two runs ended, back-off, why and since when
 * the pod is being stopped, and the last reported conditions with their transition times. It also is the memory
 * of what the runtime forgets: after a reboot no container is listed, but the pod's history is here.
 *
 * The live part (struct pod_live, struct container_live) belongs to this process: actions under way, their
 * results, when to try again. A new agent starts it empty and reads the truth again; so an action in flight is void
 * after a restart, and every action must be safe to ask for twice.
 *
 * The record is changed by the functions of note.h alone. All strings are the record's own. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/now.h"
#include "decide/action.h"
#include "decide/containers.h"
#include "decide/health.h"
#include "rt/container.h"

enum { POD_RECORD_VERSION = 1 };     /* of the file; a newer one is refused, an older one is read */
enum { SAVES_REFUSED_FOR_GOOD = 5 }; /* it is tried every second: such a disk takes nothing any more */

enum pod_phase { PHASE_NONE, PHASE_PENDING, PHASE_RUNNING, PHASE_SUCCEEDED, PHASE_FAILED, PHASE_NR };
const char *phase_name(enum pod_phase phase);     /* "Pending"; NULL for PHASE_NONE */
enum pod_phase phase_from_name(const char *name); /* PHASE_NONE when unknown or NULL */
static inline bool phase_is_terminal(enum pod_phase phase)
{
    return phase == PHASE_SUCCEEDED || phase == PHASE_FAILED;
}

enum image_state { IMAGE_UNKNOWN, IMAGE_PRESENT, IMAGE_ABSENT, IMAGE_INVALID };

struct retry { /* an action that failed and is tried again; all zero: free to go */
    int64_t delay_ms;
    int64_t not_before_boot_ns;
    char *reason; /* CamelCase, of the failure */
    char *message;
};

/* A container that must not run twice is started only after a record that names its run has been synced to the disk. */
enum run_sync { RUN_SYNC_NONE, RUN_SYNC_NEEDED, RUN_SYNC_IN_FLIGHT, RUN_SYNC_DONE };

struct run_oom {         /* See oom.h. */
    uint32_t kills;      /* that no event has reported yet */
    char *last_kill;     /* a description; NULL if there was none */
    int64_t due_boot_ns; /* the earliest time of the next event */
    int32_t interval_s;  /* between events; 0 before the first one */
    bool at_exit;        /* This agent has seen the exit, and the runtime has reported an OOM kill. */
};

struct container_live {
    enum pod_act in_flight;    /* ACT_NONE: nothing */
    int64_t in_flight_stop_ms; /* grace of the stop under way */
    int64_t began_boot_ns;     /* when the action in flight began */
    enum image_state image;    /* PRESENT: all that it wants; else it is about the next one */
    size_t images_here;        /* of container_image_at(), in that order */
    enum run_sync sync;        /* of the current run */
    uint32_t turn;             /* next_sandbox_attempt when it was last asked for an image; 0: never */
    char *image_id, *image_ref;
    char **volume_image_ids; /* The images that passed the check for its volumes. A tag may move before the mount. */
    char *image_name;        /* its own, as image and pull know it; NULL: they know nothing yet */
    struct retry pull, create, stop; /* create: also start and the configuration */
    int64_t exit_seen_boot_ns;       /* when the end of the current instance was first noticed; 0: it is alive */
    struct moment started, ended;    /* the current run */
    struct moment previous_ended;    /* the one before */
    struct moment backoff;           /* backoff_wall_ns */
    struct run_oom oom;              /* of the current run */
    bool waits_for_nobody;           /* the wait before the next restart is not its: it has another image */
    bool backoff_grew;               /* while this agent has run */
    bool reported_backoff;           /* BackOff was said for the current instance */
    bool reported_pull_backoff;
    bool reported_killing; /* Killing was said for the current instance */
    bool left;             /* its preStop hook has had its chance */
    bool end_is_final;     /* The API server shows the end of the current run, and accepts no further run. */
};

struct container_record {
    char *name;
    enum container_kind kind;
    const struct rt_container *current;  /* the newest run; counted, never NULL */
    const struct rt_container *previous; /* the one before, for lastState; likewise */
    char *image_ref;                     /* status.imageID of the current run: a digest reference, if it has one */
    uint32_t next_attempt;               /* of the next run; what has run once is never run under the same number */
    int64_t backoff_ms;                  /* the wait before the next restart; 0: none yet */
    int64_t backoff_wall_ns;             /* when it last grew */
    char *backoff_image;                 /* and of which image; NULL: that of the current run */
    uint32_t backoff_attempt;            /* for which run */
    bool replaced;            /* the current run was stopped for a new image, size or sandbox: another follows */
    bool past;                /* the current run was before all containers began anew: likewise */
    bool outgrown;            /* the current run is to be replaced by one with other resources */
    struct run_health health; /* of the current run */
    struct container_live live;
};

enum pod_verdict { VERDICT_NONE, VERDICT_ADMITTED, VERDICT_REJECTED, VERDICT_NR };

enum stop_why {
    STOP_NONE,
    STOP_DELETED,      /* deletionTimestamp */
    STOP_REMOVED,      /* gone from its source */
    STOP_DEADLINE,     /* activeDeadlineSeconds */
    STOP_EVICTED,      /* by the node; reason and message say why */
    STOP_SANDBOX_LOST, /* and its policy is Never: what has existed once does not come again */
    STOP_NR,
};

struct condition_record {
    char *type, *status, *reason, *message; /* reason, message: NULL when empty */
    int64_t transition_wall_ns;
    int64_t observed_generation;
};

struct pod_live {
    struct moment started, stopped;  /* start_wall_ns, stop_wall_ns */
    enum pod_act in_flight[LANE_NR]; /* the containers have their own */
    bool volumes_ready;
    bool volumes_laid;                       /* containers can be made, and are started once they are ready */
    bool volumes_stale;                      /* something they show has changed since they were last prepared */
    bool contents_stale;                     /* the same, but since they were last prepared or refreshed */
    struct retry volumes, sandbox;           /* of making them */
    struct retry volumes_gone, sandbox_gone; /* of taking them away, which never waits for a making that failed */
    struct retry api, remains, resize;
    char *unsupported;      /* what the pod asks for in vain, for people; NULL: nothing */
    bool replaced;          /* The reason in unsupported is that the node does the pod's job itself. */
    bool status_delivered;  /* the last status computed is what the API has */
    bool api_deleted;       /* our DELETE was accepted */
    bool saved;             /* the file holds the durable part as it is */
    unsigned saves_refused; /* by the disk, one after the other */
    bool on_disk;           /* there is a file: whatever is made for the pod will be looked for */
    bool reported_unsupported, reported_network;
    char *resize_refusal;    /* why other resources that are desired have not been allocated; NULL: none are */
    bool resize_infeasible;  /* They can never be allocated on this node. */
    int64_t reported_resize; /* generation of the object of which that was said; 0: none */
};

struct pod_record {
    char *uid, *name, *namespace_;
    enum pod_verdict verdict;
    char *verdict_reason, *verdict_message;
    int64_t start_wall_ns; /* when the agent took the pod on: status.startTime */
    bool restarting_all;   /* all containers end, to begin anew */
    int64_t resizing;      /* generation whose resources were allocated and are not in force yet; 0: all are */
    bool exclusive_cpus;   /* The CPU quotas are computed for a pod that has its exclusive CPUs. */
    uint32_t next_sandbox_attempt;
    struct rt_ids
        users;         /* of the pod's own user namespace, until nothing is left of the pod; none: it has none (yet) */
    bool had_sandbox;  /* one was ready once */
    bool volumes_made; /* there may be volumes: set by admission, cleared by teardown */
    bool remains_made; /* there may be folders: likewise, cleared when they are gone */
    enum stop_why stop;
    int64_t stop_wall_ns;   /* since when */
    int64_t stop_grace_ms;  /* from then; only ever shortened */
    enum pod_phase phase;   /* the last reported; a terminal one is never left */
    char *reason, *message; /* of the phase */
    char **pod_ips;         /* NULL-terminated; NULL: none yet */
    struct condition_record *conditions;
    size_t conditions_len, conditions_cap;
    struct container_record *containers; /* in the order of containers_at(), then those no longer in the spec */
    size_t containers_len, containers_cap;
    struct pod_live live;
};

struct pod_record *pod_record_new(const char *uid, const char *namespace_, const char *name);
struct pod_record *pod_record_free(struct pod_record *r); /* NULL */
DEFINE_CLEANUP(struct pod_record *, pod_record_free)
/*
 * Whether what ended the pod was not its own doing, and is past: its source had it no more, or (a matter of the process
 * that knew it; from_before: that was another one) the machine went down, or the node did not take it on.
 */
bool pod_record_is_remnant(const struct pod_record *r, bool from_before);
struct container_record *pod_record_container(const struct pod_record *r, const char *name); /* NULL: none */
struct container_record *pod_record_add_container(struct pod_record *r, const char *name,
                                                  enum container_kind kind); /* the existing one, or a new one */
struct condition_record *pod_record_condition(const struct pod_record *r, const char *type); /* NULL: none */
struct condition_record *pod_record_add_condition(struct pod_record *r, const char *type);

void record_run(const struct rt_container **dst, const struct rt_container *taken); /* replaces *dst */
void record_string(char **dst, const char *src); /* replaces *dst by a copy; NULL and "" store NULL */
void retry_clear(struct retry *r);
