/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sleep.h - when an idle pod sleeps, and when the agent wakes it. Pure.
 *
 * The runtime stores whether a pod is asleep, and wakes it for traffic by itself. The agent only keeps a history of
 * activity, in memory. Without one, the idle time starts again, so a restart can only delay a sleep.
 *
 * The CPU time of a pod does not count while a probe runs. That could hide other work, so the probes pause at the end
 * of the idle time, and the last sample includes a period without them.
 */
#pragma once

#include "base/err.h"
#include "decide/observed.h"

#define SLEEP_ANNOTATION "oarsman.dev/sleep-after"
#define SLEEP_CONDITION  "oarsman.dev/Sleeping"

/* Returns the requested idle time, 0 if there is none, or an error. The RuntimeClass may be NULL. */
int64_t sleep_after_ms(const struct k8s_object_meta *pod, const struct k8s_object_meta *class, struct err *err);
/* Returns true if the pod is Ready, and the agent has nothing to do in its containers. */
bool sleep_pod_is_settled(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed);

struct sleep_history {       /* All zero at first. */
    int64_t active_boot_ns;  /* the start of the idle time; 0: it starts with the next sample */
    int64_t sampled_boot_ns; /* the last sample */
    int64_t probed_boot_ns;  /* the end of the last probe */
    int64_t asleep_boot_ns;  /* the start of the current sleep; 0 while the pod is awake */
    int64_t woke_boot_ns;
    int64_t failed_boot_ns;
    int64_t budget_boot_ns;  /* when the budget for showing a sleep is full again */
    uint64_t cpu_total_ns;   /* the last reading */
    uint64_t cpu_own_ns;     /* since the last sample, outside of probes */
    uint64_t active_samples; /* since the last sleep */
    bool is_probing;
    bool is_shown; /* The pod's condition shows the sleep. */
};

/* cpu_total_ns is the CPU time of the pod's cgroup, or 0 if that is unknown. Returns true if the pod was active. */
bool sleep_note_sample(struct sleep_history *h, bool had_traffic, uint64_t cpu_total_ns, int64_t now_boot_ns);
void sleep_note_probing(struct sleep_history *h, bool is_probing, uint64_t cpu_total_ns, int64_t now_boot_ns);
void sleep_note_activity(struct sleep_history *h);
void sleep_note_failure(struct sleep_history *h, int64_t now_boot_ns);
/* Takes the state that the runtime lists. It precedes each sleep_next_step(). */
void sleep_note_state(struct sleep_history *h, bool is_asleep, int64_t now_boot_ns);

enum sleep_act { SLEEP_NONE, SLEEP_SAMPLE, SLEEP_FREEZE, SLEEP_WAKE };

struct sleep_input {
    int64_t after_ms; /* 0: unknown, so the pod stays as it is */
    bool must_be_awake;
    enum sleep_act in_flight;
    int64_t now_boot_ns;
};
struct sleep_step {
    enum sleep_act act;
    bool pauses_probes;
    int64_t next_boot_ns; /* when to decide again; 0: only after a change */
};
struct sleep_step sleep_next_step(const struct sleep_history *h, const struct sleep_input *in);
