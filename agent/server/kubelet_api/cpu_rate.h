/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cpu_rate.h - usageNanoCores of /stats/summary, which is the CPU usage of the last seconds.
 *
 * A rate needs a recent earlier sample, and nothing is sampled periodically. If the last sample is too old, a request
 * waits for a second between two new ones. A client that returns at regular intervals does not wait, because one sample
 * is taken ten seconds before its next request is due.
 */
#pragma once

#include <stdint.h>

#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"

struct httpd_request;
struct page;
struct server;

struct cpu_sample {
    int64_t wall_ns;
    uint64_t cpu_ns;
};
struct cpu_history { /* of one cgroup; initially zero */
    struct cpu_sample older, newer;
};
/* Adds a sample, and returns the rate in nanoseconds per second. started_wall_ns is when the counter was 0. Pure. */
uint64_t cpu_history_add(struct cpu_history *h, struct cpu_sample now, int64_t started_wall_ns);

struct cpu_sampler {
    struct server *server;
    void (*sample)(const struct page *p); /* Adds a sample to each history, on a worker. */
    void (*serve)(struct server *s, struct httpd_request *r);
    int64_t sampled_ms, requested_ms; /* boot time; 0: never */
    struct loop_timer next_sample, release;
    struct list waiters;
    struct fiber_group sampling;
};
void cpu_sampler_init(struct cpu_sampler *c, struct server *s, void (*sample)(const struct page *p),
                      void (*serve)(struct server *s, struct httpd_request *r));
void cpu_sampler_done(struct cpu_sampler *c); /* All requests have ended. */
/* Calls serve() as soon as there is a recent sample, unless the client leaves first. */
void cpu_sampler_request(struct cpu_sampler *c, struct httpd_request *r);
