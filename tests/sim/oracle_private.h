/* SPDX-License-Identifier: Apache-2.0 */
/* oracle_private.h - what the parts of the oracle share: its memory of each pod, and the questions they ask of it. */
#pragma once

#include "base/map.h"
#include "base/str.h"
#include "oracle.h"
#include "sim.h"

enum {
    WAIT_FIRST_MS = 10000,
    WAIT_MAX_MS = 300000,
    WAIT_FORGOTTEN_MS = 600000, /* after it last grew */
    GRACE_MIN_MS = 2000,
    GRACE_DEFAULT_S = 30,
    SLACK_MS = 1500,
    CALM_SLACK_MS = 3000,
    FIRST_LIST_WAIT_MS = 5000, /* After a reboot, the API server has this long to correct the records. */
};

struct wait {
    int64_t ms; /* before the next restart; 0: none */
    int64_t grew_ms;
};

struct known { /* one container */
    char *name;
    struct oracle_run *runs; /* the newest last */
    size_t len, cap;
    struct wait wait, saving, saved; /* saved: what an agent that starts anew remembers */
    struct wait longest;             /* as if none had ever died */
    bool changed;                    /* another image was wanted once: what waits an agent remembers is of either */
};

struct memory {
    int64_t stop_heard_ms; /* since when the agent knows that the pod is to go; -1 */
    int64_t grace_ms;      /* of its deletion; -1 */
    int64_t grace_heard_ms;
    bool over;        /* The agent has reported a terminal phase, or has read one from the API server. */
    bool rolled_back; /* A power cut has undone a save, and the API server has not listed the pod since. */
};

struct life { /* one pod */
    struct oracle *oracle;
    struct k8s_object *heard;           /* as the agent has heard last; NULL: never */
    struct memory knows, saving, saved; /* saved: what the next agent knows before it hears anything */
    int64_t heard_ms;                   /* for the first time */
    bool is_saving, disk_fails;         /* as far as the agent knows */
    int64_t unheard_ms;                 /* since when a new agent knows it from its disk alone; 0: it has heard of it */
    bool forgot;                        /* an agent has died before the disk had taken what it knew */
    bool is_gone;                       /* from its source */
    int64_t power_cut_ms;
    int64_t agent_died_ms, sandbox_lost_ms;       /* the last time */
    unsigned learnt, saving_learnt, saved_learnt; /* how much the agent knows of its runs (oracle_run.again) */
    int64_t evicted_grace_ms;                     /* -1: it is not */
    char *sandbox_id;                             /* the newest; NULL: there was none */
    bool sandbox_ready;
    unsigned sandboxes; /* made so far */
    struct known *containers;
    size_t len, cap;
};

struct oracle {
    struct map lives; /* by UID */
    oracle_broke_fn broke;
    void *user;
};

/* oracle.c */
struct life *life_of(struct oracle *o, const char *uid); /* made if need be */
struct known *known_find(const struct life *l, const char *name);
struct known *known_of(struct life *l, const char *name); /* likewise */
struct oracle_run *run_last(const struct known *c);
struct oracle_run *run_of(const struct known *c, uint32_t attempt);
bool run_lives(const struct oracle_run *r);
const struct k8s_pod *pod_heard(const struct life *l);
/* Returns true if the agent has nothing but a rolled-back record, although it has waited for the API server. */
bool runs_from_old_record(const struct life *l);
void breach(const struct life *l, const char *container, const char *what);

/* oracle_run.c */
const struct k8s_container *spec_find(const struct k8s_pod *pod, const char *name, bool *ret_init);
const char *policy_of(const struct k8s_pod *pod, const struct k8s_container *c);
bool is_its_turn(const struct life *l, const char *name);
bool is_held_up(const struct life *l); /* by a sidecar */
/* Of a preStop hook: none without a grace, unless the pod is to go. */
bool hook_has_time(const struct life *l);
/* Marks the live runs that have another image or a lost sandbox. */
void mark_interrupted_runs(struct life *l);
void learn_again(struct life *l, struct oracle_run *r); /* another run follows this one, whatever its exit code */
void stop_begins(struct life *l, struct oracle_run *r,
                 const struct k8s_container *c); /* or its hook; c: NULL: unknown */
int64_t wait_needed_ms(const struct wait *wait, const struct oracle_run *before, const char *image);

/* oracle_health.c */
bool health_started(const struct k8s_container *c, const struct oracle_run *r); /* r may be NULL */
bool health_is_bad(const struct oracle_run *r);                                 /* so bad that it is to be killed */
void health_check_told(const struct life *l, const struct k8s_container_status *told, const struct oracle_run *r);
/* told may be NULL. */
void health_check_calm(const struct life *l, const struct k8s_container *c, const struct k8s_container_status *told,
                       const struct oracle_run *r);
