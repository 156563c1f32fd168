/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stall_meter.h - measures for how long the loop has not run, as in swap, under SIGSTOP or on a busy hypervisor.
 *
 * A container must not fail its probe because the node was late. A timer runs only while the meter has users.
 */
#pragma once

#include <stddef.h>

#include "base/loop.h"

struct stall_meter {
    struct loop_timer pulse;
    int64_t pulse_due_ms;
    int64_t stalled_ms; /* in all */
    size_t users;
};

void stall_meter_init(struct stall_meter *m, struct loop *loop);
void stall_meter_acquire(struct stall_meter *m);
void stall_meter_release(struct stall_meter *m);
/* Returns the sum of all stalls so far, including one that has just ended. Only a user may call it. */
int64_t stall_meter_read_ms(struct stall_meter *m);
