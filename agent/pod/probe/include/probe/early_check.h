/* SPDX-License-Identifier: Apache-2.0 */
/*
 * early_check.h - when a probe that has not passed yet is checked between its regular runs. Pure.
 *
 * A program usually becomes ready between two runs of its startup or readiness probe. Early checks notice that soon, so
 * a rollout does not wait for the rest of the period. Only their success counts. They must cost the program nothing:
 *
 * - Checks are frequent only while the port is closed, because then the program does not see them.
 * - A request stays open beyond its timeout, and the next one waits for its response. An abandoned request would remain
 *   in the server's backlog, and take a worker's time later.
 * - Once the server has responded, the pauses grow. 50 responses end the early checks, and so does a rate limit.
 * - A command runs early only while its container listens on the pod's address. Before that, it could disturb the
 *   entry point, or pass on a temporary server.
 *
 * The pauses also grow with the cost of the last check, and with the number of probes on the node that are checked
 * early. Those that have waited for more than a minute are counted separately, so they do not slow down a new one.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    EARLY_CHECK_RESPONSES_MAX = 50,
    EARLY_CHECK_RESPONSE_WAIT_MS = 10 * 60 * 1000, /* A request without a response by then ends the early checks. */
};

enum early_check_type {
    EARLY_CHECK_NETWORK, /* HTTP, TCP or gRPC */
    EARLY_CHECK_EXEC,
    EARLY_CHECK_TYPE_NR,
};

enum early_check_result {
    EARLY_CHECK_PASSED,
    EARLY_CHECK_FAILED,    /* The program has seen the check. That includes a connection that it has closed. */
    EARLY_CHECK_THROTTLED, /* It has asked for fewer requests. */
    EARLY_CHECK_UNREACHED, /* There was no connection. */
};

/* All times are boot times. */

struct early_check_counts { /* the node's probes that are being checked early, or whose next check is an early one */
    size_t recent[EARLY_CHECK_TYPE_NR];
    size_t late[EARLY_CHECK_TYPE_NR]; /* See early_check_is_late(). */
};

struct early_checks { /* of one probe */
    bool are_on;      /* The probe has never succeeded, and gets early checks. */
    enum early_check_type type;
    int64_t timeout_ms;  /* of the probe */
    int64_t since_ms;    /* from which the probe could run, or at which its port has opened */
    int64_t duration_ms; /* expected of the next early check */
    unsigned responses;
    int64_t first_response_ms;
    bool has_reached;    /* The last check got to the program. */
    bool skips_pause;    /* The next check is likely to pass. */
    bool port_is_closed; /* The last lookup said so, and another one follows. */
    bool port_is_open;   /* The last lookup said so. */
    size_t *counter;     /* the element of struct early_check_counts that includes this probe, or NULL */
};

/* Returns true if a probe has waited for longer than most programs need to start. */
bool early_check_is_late(int64_t waited_ms);

/* Returns the time from the end of a check to the start of the next early one. waiting counts the node's probes of
 * this type and age that are checked early, including this one. */
int64_t early_checks_pause_ms(const struct early_checks *e, size_t waiting, int64_t now_ms);

/* Returns the time until the next early check, or -1 if the regular one at due_ms comes first. */
int64_t early_checks_plan_next(struct early_checks *e, struct early_check_counts *counts, int64_t due_ms,
                               int64_t now_ms);

/* Records the end of an early check, and may turn are_on off. Returns true if the probe has succeeded. A response after
 * the timeout is no success, because it would be none for a kubelet. */
bool early_checks_record(struct early_checks *e, enum early_check_result result, int64_t began_ms, int64_t now_ms);

void early_checks_end(struct early_checks *e);

/* Returns the time until the next lookup of the container's port, or -1 if none is needed any more.
 * watched_ports counts the node's ports that are being looked up. */
int64_t early_checks_port_wait_ms(const struct early_checks *e, size_t watched_ports, int64_t now_ms);
/* Returns true if a lookup after this wait comes too late to tell when the port has opened. */
bool early_checks_port_wait_is_gap(int64_t wait_ms, size_t watched_ports);
/* was_closed: it has opened just now. Returns true if the next check must be planned again. */
bool early_checks_record_open_port(struct early_checks *e, bool was_closed, int64_t now_ms);
