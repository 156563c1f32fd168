/* SPDX-License-Identifier: Apache-2.0 */
/* counter.h - counts the dropped packets across the replacements of the table, each of which resets its counter. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct policy_counter {
    uint64_t total;
    uint64_t last_reading;
    bool has_reading; /* If it is false, the next reading adds nothing. */
    int socket;       /* -1 until the first reading */
};

/* Adds what the kernel has counted since the last reading. It blocks briefly, and ignores an error. */
void policy_counter_update(struct policy_counter *c, const char *table);
/* This process has just created the table. */
void policy_counter_restart(struct policy_counter *c);
/* The table's counter has an unknown history, as in a saved firewall. Only later packets count. */
void policy_counter_rebase(struct policy_counter *c, const char *table);
void policy_counter_done(struct policy_counter *c);
