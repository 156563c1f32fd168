/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oracle.h - what a kubelet would have done.
 *
 * It hears what the agent hears (objects), what really happens (facts of the fake runtime) and what the agent tells the
 * cluster, and holds all three against the kubelet's rules, at the moment they happen:
 *
 *   a start      is it wanted, may this container run again, has it waited long enough, is it its turn?
 *   a stop       is there a reason, was it its turn, did it get its grace?
 *   a probe      is it asked when it may be, and does what it says come true, at its threshold and at once?
 *   a hook       once a run, and never longer than the grace
 *   a status     is it true: every run, every exit code, every count?
 *   calm         when nothing has gone wrong for a while: does everything run that should, and nothing else?
 *
 * It shares no code with agent/pod/decide, on purpose.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "decide/health.h" /* the names of probes alone */
#include "fake/fake.h"
#include "k8s/object.h"
#include "k8s/pod.h"

#define ORACLE_IMAGE_OF_NOBODY "missing:1" /* no registry has it: a container waits for it for ever */

struct oracle_health { /* what a probe has said of a run */
    bool good;         /* the last answers were */
    int in_a_row;
    enum probe_verdict verdict; /* as the agent that lives has heard it */
    int64_t since_ms;
    bool passed, failed; /* ever */
    size_t ignored;      /* the failures that the current agent has not counted */
    bool succeeded;      /* The current agent has had a success. */
    bool probed;         /* The current agent has had a result. */
};

struct oracle_run {
    char *id; /* the runtime's */
    uint32_t attempt;
    int64_t created_ms, started_ms, stop_ms, ended_ms; /* sim_now_ms(); -1: not yet. stop: asked for first */
    int exit_code;
    unsigned sandbox; /* the how many-th of the pod it ran in */
    bool asked;       /* somebody has ended it */
    unsigned again;   /* another follows, whatever its exit code: when the agent learnt that (life.learnt); 0: no */
    char *image;
    struct oracle_health probes[PROBE_KIND_NR];
    int64_t pre_stop_ms; /* when that hook began; -1: it did not */
    int64_t hook_took_ms;
    bool pre_stopped;            /* by the agent that lives */
    bool pre_stop_was_cancelled; /* A shorter grace period may run it again. */
    bool start_failed;           /* its postStart hook has */
    bool end_reported;           /* The API server has shown its end. */
    bool restart_reported; /* The API server has shown that another run follows, so an agent can learn it there. */
    bool end_lost;         /* A power cut has left the agent without its exit code. */
    bool interrupted;      /* A save may have recorded a reason to stop it and to run another one. */
    bool unconfirmed;      /* It was created from a record that a power cut had rolled back. */
};

struct oracle;
/* container: NULL, when it is about the pod */
typedef void (*oracle_broke_fn)(void *user, const struct k8s_pod *pod, const char *container, const char *what);
struct oracle *oracle_new(oracle_broke_fn broke, void *user);
struct oracle *oracle_free(struct oracle *o); /* NULL */

/* What the agent hears and does. */
void oracle_hears(struct oracle *o, struct k8s_object *pod);
void oracle_hears_gone(struct oracle *o, const char *uid);
void oracle_evicts(struct oracle *o, const char *uid, int64_t grace_ms); /* the node has asked for its end */
void oracle_fact(struct oracle *o, const struct rt_fake_fact *fact);
/* id: the runtime's, of the container that is asked. */
int64_t oracle_age_ms(const struct oracle *o, const char *id); /* since it was started */
/* is_extra: the agent has said beforehand that it will ignore a failure of this check. */
void oracle_asks(struct oracle *o, const char *id, enum probe_kind kind, bool is_extra);
void oracle_answers(struct oracle *o, const char *id, enum probe_kind kind, bool good, bool is_extra);
void oracle_pre_stop(struct oracle *o, const char *id);
void oracle_pre_stop_cancelled(struct oracle *o, const char *id);
void oracle_post_start_failed(struct oracle *o, const char *id);
void oracle_status(struct oracle *o, const struct k8s_pod *pod, const struct k8s_pod_status *status);
void oracle_save_begins(struct oracle *o, const char *uid);
void oracle_save_ends(struct oracle *o, const char *uid); /* the disk has it */
void oracle_save_is_told(struct oracle *o, const char *uid, bool failed);
void oracle_agent_died(struct oracle *o);
void oracle_rebooted(struct oracle *o);                     /* after that: crash loops are forgotten */
void oracle_power_cut(struct oracle *o);                    /* The same, and the disk may have lost recent saves. */
void oracle_rolled_back(struct oracle *o, const char *uid); /* The power cut has undone a save or a removal. */
/* Nothing has gone wrong for so long that every wait for a second try is over. */
void oracle_calm(struct oracle *o, const struct k8s_pod *pod, bool gone);

bool oracle_is_over(const char *phase); /* Succeeded, Failed */
/* Whether a container that has ended by itself with this code is started again. */
bool oracle_restarts(const struct k8s_pod *pod, const char *container, int exit_code);
/* The n-th run of a container; NULL: there was none. For stories. */
const struct oracle_run *oracle_run(const struct oracle *o, const char *uid, const char *container, size_t n);
