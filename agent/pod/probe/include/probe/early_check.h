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
