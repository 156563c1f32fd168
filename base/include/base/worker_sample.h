/* SPDX-License-Identifier: Apache-2.0 */
/* worker_sample.h - the counters that show whether a class of workers makes progress. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/worker.h"

struct worker_sample {
    size_t threads, busy;
    uint64_t finished; /* the number of jobs so far */
    int64_t cpu_ns;    /* the total CPU time of the threads that run a job */
    pid_t thread_id;   /* It identifies one of these threads, or is 0. */
};

struct worker_sample worker_sample(struct loop *loop, enum worker_class class_); /* Call it on the loop. */
