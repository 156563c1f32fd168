/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_plan.h - decides which layer of a pull starts next, and what follows a failure. Pure.
 *
 * A running layer first reads its blob, and then waits until the layers below it are done. Reading ends by itself.
 * Waiting does not, so the limit on running layers never applies to a layer that has nothing to wait for. Layers wait
 * only for lower ones, also across pulls, so there is no deadlock.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The layers of all pulls of a process. Each pull may exceed the limits by one layer, so that a stalled registry does
 * not stop the pulls from other registries. */
struct pull_slots {
    unsigned reading, reading_max;
    unsigned running, running_max; /* These count the reading layers and the waiting ones. */
};

struct pull_slots pull_slots_for(long cpus);

enum plan_state {
    PLAN_STARTABLE,
    PLAN_BLOCKED, /* It cannot start now, for example because another pull is unpacking it. */
    PLAN_READING,
    PLAN_WAITING,
    PLAN_DONE,
};

struct plan_layer {
    enum plan_state state;
    bool is_tar; /* Only tar layers wait for each other. */
    int64_t bytes;
};

/* Returns the index of the layer to start, or len if there is none. The lowest layer is the first. */
size_t pull_plan_next(const struct plan_layer *layers, size_t len, const struct pull_slots *slots);

/* How the download and the unpacker of a layer have ended. A code is 0 or a negative errno. */
struct plan_failure {
    int fetch_code, unpack_code;
    bool unpack_ended_first;
    bool has_next_source, may_retry_with_zlib;
};

enum plan_outcome { PLAN_NEXT_SOURCE, PLAN_RETRY_WITH_ZLIB, PLAN_REPORT_FETCH, PLAN_REPORT_UNPACK };
enum plan_outcome pull_plan_outcome(const struct plan_failure *f);
/* Returns true if wrong bytes can cause this error of the unpacker. Only the end of the download can tell. */
bool pull_plan_needs_digest(int unpack_code);
