/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layer_watch.h - serves the memory claims of a layer's running helper, and notices if it stands still.
 *
 * A helper may wait for its input, for the lower layers and for memory, for any time. It has stalled if it uses no
 * processor time although it waits for none of them.
 */
#pragma once

#include <sys/types.h>

#include "base/err.h"
#include "base/loop.h"
#include "unpack_memory.h"

struct layer_watch_opts {
    struct loop *loop;
    struct unpack_memory *memory; /* It may be NULL. */
    const void *image;            /* as in struct memory_claim */
    int64_t timeout_ms;           /* for a stall, and until a claim is overdue */
};

struct layer_watch { /* It is embedded in its owner. */
    void (*on_stall)(struct layer_watch *w);
    bool has_below; /* The owner sets it. */
    int helper_fd;  /* The helper gets this as UNPACK_MEMORY_FD. It is -1 without a budget. */
    /* private */
    int64_t timeout_ms;
    struct memory_claim claim;
    int socket_fd, input_fd;
    struct loop_fd socket;
    struct loop_timer timer;
    pid_t pid;
    int64_t cpu_ns;
    unsigned idle_checks;
};

/* layer_watch_done() must follow, even after an error. */
int layer_watch_init(struct layer_watch *w, const struct layer_watch_opts *opts,
                     void (*on_stall)(struct layer_watch *w), struct err *err);
void layer_watch_done(struct layer_watch *w);

/* input_fd is borrowed until layer_watch_stop(). It is -1 if the helper has no input. */
void layer_watch_start(struct layer_watch *w, pid_t pid, int input_fd);
void layer_watch_stop(struct layer_watch *w); /* The helper has exited. */
