/* SPDX-License-Identifier: Apache-2.0 */
/* sleep_private.h - the state of a pod that may sleep. */
#pragma once

#include "decide/sleep.h"
#include "worker/sleep.h"

struct worker_turn { /* wake_budget.c */
    enum { TURN_NONE, TURN_AWAITED, TURN_GRANTED } state;
    bool is_for_stop;
    int64_t bytes;
    int64_t rank_boot_ns; /* See struct budget_pod. */
    int64_t granted_boot_ns;
    int64_t granted_resident_bytes; /* what the pod had at that time */
    int64_t settled_boot_ns;        /* when the start was complete, or 0 */
};

struct worker_sleep {
    struct worker_turn turn;
    struct sleep_history history;
    struct sleep_request request; /* Its idle time is also 0 if the pod cannot sleep. */
    enum rt_sleep_verb in_flight;
    char **addresses;                /* the pod's keys in pods->asleep_by_address; NULL while it is awake */
    uint64_t counted_wakeups;        /* in pods_wakeups */
    int64_t woke_boot_ns;            /* the last wake-up, or 0 */
    struct pod_memory memory;        /* as of measured_boot_ns */
    struct pod_memory memory_asleep; /* the last measurement during a sleep */
    int64_t measured_boot_ns;
    int64_t forced_boot_ns; /* when the budget last demanded a trim, or 0 */
    int64_t awake_bytes;    /* its memory before the current sleep; 0 if unknown */
    struct sleep_shown shown;
    char traffic[96]; /* what has last kept the pod awake */
    char *refusal;    /* why it cannot sleep, or NULL */
    char *obstacle;   /* why its last freeze has failed, or NULL */
    bool must_trim;   /* That trim has not started yet. */
    bool can_trim;    /* as of the last pass */
    bool pauses_probes;
    bool is_wasm;       /* Its only container is WebAssembly. A handler also sleeps by itself. */
    bool cannot_freeze; /* The runtime has said so. */
    bool backs_offer;   /* overcommit.c: The node's offer may depend on the pod's requests. */
    uint64_t warning;   /* See worker_warning_is_new(). */
};

/* ---- sleep.c ---- */
void sleep_update_request(struct pod_worker *w, const struct pod_observed *observed);
void sleep_measure_memory(struct pod_worker *w);

/* ---- overcommit.c ---- */
void overcommit_note_pass(struct pod_worker *w);
