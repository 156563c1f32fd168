/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_impl.h - shared by the loop, the workers and child processes. Private to base_io.
 *
 * The loop's own data of a source (its impl) is separate memory that the loop keeps in pools:
 * stopping a source detaches the impl from it at once, so the owner may be freed in any callback,
 * and starting again allocates nothing once the pools are warm. Pools shrink only with the loop.
 */
#pragma once

#include <uv.h>

#include "base/list.h"
#include "base/loop.h"
#include "base/loop_stats.h"
#include "base/proc.h"

struct worker_pool;

struct loop {
    uv_loop_t uv;
    loop_slow_fn on_slow;
    struct loop_stats stats;
    _Atomic uint64_t callbacks;
    uint64_t cpu_read_ns;     /* when the thread's CPU time was read last */
    int64_t cpu_ns;           /* what it was then */
    uv_prepare_t before_poll; /* refreshes the time: else sleeps last longer by the callbacks */
    uv_timer_t once;          /* bounds loop_once() */

    bool in_timer; /* a timer's callback is running */
    struct list timers, timers_free;

    int epoll_fd; /* one poll handle on this descriptor stands for all loop_fd sources */
    uv_poll_t epoll;
    size_t fds_armed;
    bool in_fds; /* a batch of events is being delivered: impls may be named in it */
    struct list fds, fds_free, fds_stopped;
    struct loop_timer fds_retry;

    uv_idle_t defer_idle; /* active while defers are due: the loop does not sleep */
    uv_check_t defer_check;
    struct list defers_due, defers_free;

    struct worker_pool *workers;
    struct list proc_reapers, proc_discards, isolated;
};

/* Around every callback into an owner: reports the slow ones. The owner may be gone at the end. */
uint64_t loop_enter(void);
void loop_leave(struct loop *loop, const char *name, uint64_t entered_ns);

struct worker_pool *worker_pool_new(void);
struct worker_pool *worker_pool_free(struct worker_pool *pool);
void proc_reapers_free(struct loop *loop);
void proc_discards_free(struct loop *loop);
void isolated_children_free(struct loop *loop);

/* Starts a child and waits until it has executed its program or failed. std: descriptors for 0..2 in the parent, -1:
 * by spec->fds, else /dev/null. */
int proc_child_start(const struct proc_spec *spec, const int std[3], pid_t *ret_pid, int *ret_pidfd, struct err *err);
