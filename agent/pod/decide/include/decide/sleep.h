/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sleep.h - when an idle pod sleeps, and when it wakes. Pure.
 *
 *              idle time: trim                 no packet, no connection
 *     AWAKE ───────────────────▶ RECLAIMED ───────────────────────────▶ FROZEN
 *           ◀───────────────────  ↺ trim   ◀───────────────────────────
 *              a user, or work                 any packet, or its timers
 *
 * A pod is *asleep* in both later stages. A *trim* moves the memory of a running pod to swap. The runtime stores
 * whether a pod is frozen, and thaws it for a packet by itself. The agent keeps the rest in memory.
 *
 * The CPU time of a pod does not count while a probe runs. That could hide other work, so the probes pause before each
 * step to a later stage, and the last sample includes a period without them.
 */
#pragma once

#include "decide/observed.h"
#include "decide/reasons.h"
#include "decide/sleep_request.h"
#include "rt/activity.h"

#define SLEEP_CONDITION "oarsman.dev/Sleeping"

/* Returns true if the pod is Ready, and the agent has nothing to do in its containers except for a resize. */
bool sleep_pod_is_settled(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed);

enum sleep_stage { SLEEP_AWAKE, SLEEP_RECLAIMED, SLEEP_FROZEN };

enum sleep_cause { /* of the last activity */
                   SLEEP_BY_NOTHING,
                   SLEEP_BY_TRAFFIC,
                   SLEEP_BY_CPU,
                   SLEEP_BY_OPERATION,
                   SLEEP_BY_FAULT,
};

struct sleep_history {        /* All zero at first. A time is 0 if the event has not happened. */
    int64_t active_boot_ns;   /* the start of the idle time; 0: it starts with the next sample */
    int64_t packet_boot_ns;   /* the last sample with a packet of any kind */
    int64_t sampled_boot_ns;  /* the last sample */
    int64_t probed_boot_ns;   /* the end of the last probe */
    int64_t asleep_boot_ns;   /* the start of the current sleep */
    int64_t frozen_boot_ns;   /* the start of the current freeze */
    int64_t trimmed_boot_ns;  /* the end of the last trim */
    int64_t thawed_boot_ns;   /* the last thaw */
    int64_t refreeze_boot_ns; /* No freeze is tried before this. */
    int64_t failed_boot_ns;
    int64_t budget_boot_ns; /* when the budget for showing a sleep is full again */
    int64_t window_boot_ns; /* the start of the time over which the CPU usage is averaged */

    uint64_t cpu_total_ns;  /* the last reading */
    uint64_t cpu_own_ns;    /* since the last sample, outside of probes */
    uint64_t cpu_window_ns; /* likewise, since window_boot_ns */
    int64_t resident_bytes; /* at the last sample */
    int64_t settled_bytes;  /* what the pod has taken back soon after its last trim; 0: not known yet */

    uint64_t active_samples; /* since the last sleep */
    uint64_t wakeups;
    int64_t slept_ns;         /* in the sleeps that have ended */
    unsigned refused_freezes; /* since the last packet */
    enum sleep_cause cause;
    bool is_calm; /* The last sample had little CPU usage. */
    bool is_probing;
    bool is_visited;  /* The runtime has seen a request since the last sample. */
    bool runs_timers; /* The last thaw was for that. */
    bool is_shown;    /* The pod's condition shows the sleep. */
};

enum sleep_stage sleep_stage_of(const struct sleep_history *h);
int64_t sleep_total_ns(const struct sleep_history *h, int64_t now_boot_ns);

struct sleep_sample {
    bool had_user, had_packets, is_incomplete; /* See struct rt_activity. */
    uint64_t cpu_total_ns;                     /* of the pod's cgroup; 0: unknown */
    int64_t resident_bytes;
};
/* Returns why the pod was active. */
enum sleep_cause sleep_note_sample(struct sleep_history *h, int64_t after_ms, const struct sleep_sample *sample,
                                   int64_t now_boot_ns);
void sleep_note_probing(struct sleep_history *h, bool is_probing, uint64_t cpu_total_ns, int64_t now_boot_ns);
/* The idle time starts again. The pod wakes at once, or if it is frozen, with its thaw. */
void sleep_note_activity(struct sleep_history *h, enum sleep_cause cause, int64_t now_boot_ns);
void sleep_note_failure(struct sleep_history *h, int64_t now_boot_ns);
/* The pod is asleep from now on, unless it was active during the trim. */
void sleep_note_trim(struct sleep_history *h, int64_t now_boot_ns);
void sleep_note_refused_freeze(struct sleep_history *h, int64_t after_ms, int64_t now_boot_ns);
void sleep_note_thaw(struct sleep_history *h, bool is_for_timers, int64_t now_boot_ns);
/* The pod has been asleep under an earlier agent. */
void sleep_restore(struct sleep_history *h, int64_t now_boot_ns);
/* Takes the state that the runtime lists. It precedes each sleep_next_step(). */
void sleep_note_state(struct sleep_history *h, bool is_frozen, int64_t now_boot_ns);

struct sleep_input {
    int64_t after_ms;          /* 0: unknown, so the pod stays as it is */
    enum rt_sleep_verb freeze; /* the kind of freeze that is allowed, or RT_SLEEP_NONE */
    bool must_be_awake;
    bool must_trim; /* The node needs the memory, whether the pod is idle or not. */
    enum rt_sleep_verb in_flight;
    int64_t now_boot_ns;
};
struct sleep_step {
    enum rt_sleep_verb verb;
    bool pauses_probes;
    int64_t next_boot_ns; /* when to decide again; 0: only after a change */
};
struct sleep_step sleep_next_step(const struct sleep_history *h, const struct sleep_input *in);

/* ---- Why a pod is awake ---- */

enum { SLEEP_MESSAGE_BYTES = 256 };
struct sleep_explanation {
    enum pod_reason reason;
    char message[SLEEP_MESSAGE_BYTES];
};
/* refusal may be NULL. traffic describes the last activity of that kind. */
struct sleep_explanation sleep_explain(const struct sleep_history *h, const char *refusal, bool has_session,
                                       const char *traffic);
/* flow may be NULL. */
void sleep_describe_flow(const struct ip_endpoint *flow, char *ret, size_t bytes);

struct sleep_shown { /* in the pod's condition; all zero at first */
    struct sleep_explanation explanation;
    int64_t budget_boot_ns;
};
/* Each change costs a write to the API server, so few are shown at once. is_free: The condition changes anyway. */
void sleep_show(struct sleep_shown *shown, const struct sleep_explanation *current, bool is_free, int64_t now_boot_ns);
