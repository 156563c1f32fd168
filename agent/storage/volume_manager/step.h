/* SPDX-License-Identifier: Apache-2.0 */
/* step.h - one prepare, refresh or teardown of a pod's volumes. */
#pragma once

#include "decide/volume_readiness.h"
#include "manager_private.h"
#include "pod/volumes.h"
#include "programs.h"

enum step_stage { STEP_QUEUED, STEP_DRIVERS, STEP_WORKING, STEP_ISOLATED, STEP_MOUNTING, STEP_ANSWERING };

struct step {
    struct list node;
    struct pod_volumes *port;
    enum step_stage stage;
    bool teardown, is_refresh, cancelled;
    char *uid;
    struct fiber *fiber;
    int (*run)(struct step *s);
    struct fiber_event callback; /* of the drivers or the programs */
    struct err drivers_err;
    int64_t child_started_ms;
    struct volume_tasks found; /* by the worker or the child */
    struct programs programs;
    struct err err;   /* It belongs to no single volume. */
    pod_done_fn done; /* NULL: there is no callback any more. */
    void *user;

    /* A prepare or a refresh */
    struct k8s_object *pod;
    struct fetched_set objects;
    struct pod_facts facts; /* The worker needs a copy, because the loop replaces the settings. */
    struct arena *facts_arena;
    bool tokens_follow;
    struct volume_result *results, *ret_results; /* the step's own, and the caller's */
    size_t results_len;
    size_t *pending; /* the indices of the results that the worker or the child works on */
    size_t pending_len;
    size_t *task_numbers; /* for each result: the index of its task plus 1, or 0 if it has none */
    int64_t memory_limit_bytes;
    char **elsewhere;               /* PersistentVolumes that are for other nodes */
    uintptr_t content;              /* the hash of all sources of the volumes; 0 if some are missing */
    char **old_contents;            /* The worker adds the versions of content that it has replaced. */
    struct volume_brought *brought; /* by drivers */
    size_t brought_len;
    uint32_t *publications;    /* for each result: the number of the CSI publication that it sets up, or 0 */
    struct loop_timer waiting; /* It repeats while a prepare takes long. */
    bool *is_reported;         /* for each result: warn() has got its error */
    pod_volumes_warn_fn warn;
    bool is_detached; /* It has been answered, and only its programs go on. */

    /* A teardown */
    bool has_released;   /* The worker has unmounted all but the volumes of drivers. */
    bool has_taken_down; /* The drivers have removed theirs. */
};

/* ---- manager.c ---- */

struct step *step_new(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user);
/* Calls run() in a fiber when it is the step's turn. Then it calls done() with s->err, and frees the step. */
void step_start(struct step *s, int (*run)(struct step *s));
void step_answer_soon(struct step *s); /* Only calls done(), in a later round of the loop. */
void steps_start_queued(struct pod_volumes *v);

/* The following functions wait, in the step's fiber. */
int step_run_child(struct step *s, fiber_worker_fn run, struct buf *output, struct err *err);
/* The callback for csi.h, whose user is the step. Its error goes to s->drivers_err. */
void step_on_drivers(void *user, const struct err *err);
void step_wait_for_drivers(struct step *s);
/* Runs the programs in s->found. If another step is in the way, it only waits for that one and returns
 * STEP_HAS_WAITED. The caller must then look for its tasks again. */
enum { STEP_HAS_WAITED = 1 };
int step_run_programs(struct step *s);

/* ---- set_up.c ---- */

void prepared_pod_update(const struct step *s); /* at the end of a step */
struct prepared_pod *prepared_pod_of(const struct step *s);

/* ---- detached.c ---- */

bool mounts_delay_a_retry(const struct step *s); /* in the stage STEP_MOUNTING */
void mounts_detach(struct step *s);              /* Calls done(). The step stays. */
void mounts_store_late_results(struct step *s);  /* of a detached step */
void mounts_take_late_results(struct step *s);   /* for a later prepare */
