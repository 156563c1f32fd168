/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_check.h - when a probe that has not passed yet is checked between its regular runs. Pure.
 *
 * A program usually becomes ready between two runs of its startup or readiness probe. Early checks notice that soon, so
 * a rollout does not wait for the rest of the period. Only their success counts.
 *
 * They must not slow down the start that they wait for. The pause between two of them therefore grows with the time
 * since the first, with the cost of the last one, and with the number of probes on the node that are checked early.
 * Probes that have waited for more than a minute are counted separately, so they do not slow down a new container.
 *
 * Where checks are rare or not allowed yet, the container's port is watched as well. When it opens, a check follows at
 * once.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum early_check_type {
    EARLY_CHECK_NETWORK, /* HTTP, TCP or gRPC */
    EARLY_CHECK_EXEC,
    EARLY_CHECK_TYPE_NR,
};

struct early_check_input {
    enum early_check_type type;
    int64_t waited_ms;   /* since the probe could first run */
    int64_t duration_ms; /* of the check that has just failed */
    int64_t timeout_ms;  /* of the probe */
    size_t waiting;      /* the node's probes of this type and age that are checked early, including this one */
};

/* Returns true if a probe has waited for longer than most programs need to start. */
bool early_check_is_late(int64_t waited_ms);

/* Returns the time from the end of a failed check to the start of the next early one. */
int64_t early_check_pause_ms(const struct early_check_input *in);

/* Returns the time that must remain between the start of an early check and the next regular one. */
int64_t early_check_margin_ms(const struct early_check_input *in);

/* ---- The state of one probe. All times are boot times. ---- */

struct early_check_counts { /* the node's probes that are being checked early, or whose next check is an early one */
    size_t recent[EARLY_CHECK_TYPE_NR];
    size_t late[EARLY_CHECK_TYPE_NR]; /* See early_check_is_late(). */
};

struct early_checks {
    bool are_on; /* The probe has never succeeded, and gets early checks. */
    enum early_check_type type;
    int64_t since_ms;     /* from which the probe could run */
    int64_t duration_ms;  /* expected of the next early check */
    size_t *counter;      /* the element of struct early_check_counts that includes this probe, or NULL */
    bool is_current;      /* The check that the timer waits for, or that is under way, is an early one. */
    bool port_is_closed;  /* The last lookup said so, and another one follows. */
    bool port_has_opened; /* The next early check needs no pause. */
};

void early_checks_count(struct early_checks *e, struct early_check_counts *counts, int64_t now_ms);
void early_checks_end(struct early_checks *e);

/* Returns the time until the probe's next check: an early one, or the regular one at due_ms. It sets is_current. */
int64_t early_checks_plan_next(struct early_checks *e, struct early_check_counts *counts, int64_t timeout_ms,
                               int64_t due_ms, int64_t now_ms);
/* Returns the timeout of the check that begins now. After a network check has timed out, an early one ends at due_ms at
 * the latest. */
int64_t early_checks_timeout_ms(const struct early_checks *e, int64_t timeout_ms, int64_t due_ms, int64_t now_ms);

/* Returns the time until the next lookup of the container's port, or -1 if none is needed any more.
 * watched_ports counts the node's ports that are being looked up. */
int64_t early_checks_port_wait_ms(const struct early_checks *e, size_t watched_ports, int64_t now_ms);
/* Returns true if a lookup after this wait comes too late to tell when the port has opened. */
bool early_checks_port_wait_is_gap(int64_t wait_ms, size_t watched_ports);
/* Call it when a port that was closed has opened. Returns true if the next check must be planned again. */
bool early_checks_record_open_port(struct early_checks *e, int64_t now_ms);
