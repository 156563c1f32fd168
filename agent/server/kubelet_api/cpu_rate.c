/* SPDX-License-Identifier: Apache-2.0 */
#include "cpu_rate.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "server_private.h"

enum {
    WINDOW_MIN_MS = 1000,
    WINDOW_MS = 10000, /* as the kubelet's */
    WINDOW_MAX_MS = 25000,
    REQUEST_INTERVAL_MAX_MS = 600000, /* A client that pauses for longer is not expected to return. */
};

static int64_t cpu_sample_age_ms(const struct cpu_sample *s, const struct cpu_sample *now)
{
    return (now->wall_ns - s->wall_ns) / NS_PER_MS;
}

uint64_t cpu_history_add(struct cpu_history *h, struct cpu_sample now, int64_t started_wall_ns)
{
    if (!h->newer.wall_ns || now.cpu_ns < h->newer.cpu_ns)
        h->older = h->newer = (struct cpu_sample){ .wall_ns = started_wall_ns };
    if (now.wall_ns < h->newer.wall_ns) /* The clock was set back. */
        h->older = h->newer = now;
    if (cpu_sample_age_ms(&h->newer, &now) >= WINDOW_MS) {
        h->older = h->newer;
        h->newer = now;
    }
    const bool use_newer = cpu_sample_age_ms(&h->older, &now) > WINDOW_MAX_MS &&
                           cpu_sample_age_ms(&h->newer, &now) >= WINDOW_MIN_MS / 2;
    const struct cpu_sample *base = use_newer ? &h->newer : &h->older;
    const int64_t window_ms = cpu_sample_age_ms(base, &now);

    return (uint64_t)((double)(now.cpu_ns - base->cpu_ns) * 1000 /
                      (double)(window_ms > WINDOW_MIN_MS ? window_ms : WINDOW_MIN_MS));
}

/* ---- when to sample ---- */

struct cpu_waiter {
    struct list node;
    struct httpd_request *request;
};

struct cpu_sample_job {
    struct page page;
    void (*sample)(const struct page *p);
};

static void cpu_waiter_free(void *user)
{
    struct cpu_waiter *w = user;

    list_remove(&w->node);
    free(w);
}

static void cpu_sampler_on_release(struct loop_timer *t)
{
    struct cpu_sampler *c = container_of(t, struct cpu_sampler, release);
    struct cpu_waiter *w;

    while ((w = list_first(&c->waiters, struct cpu_waiter, node))) {
        struct httpd_request *r = w->request;

        httpd_request_on_end(r, NULL, NULL);
        cpu_waiter_free(w);
        c->serve(c->server, r);
    }
}

static int cpu_sampler_run(void *request, struct err *err)
{
    const struct cpu_sample_job *job = request;

    (void)err;
    job->sample(&job->page);
    return 0;
}

static void cpu_sampler_sample(void *user)
{
    struct cpu_sampler *c = user;
    const struct server *s = c->server;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct cpu_sample_job job = { { .arena = arena, .server_started_wall_ns = s->started_wall_ns }, c->sample };

    s->deps.usage(s->deps.user, arena, &job.page.usage);
    (void)fiber_run_on_worker(WORKER_READ, cpu_sampler_run, &job, NULL);
    if (fiber_is_cancelled())
        return;
    c->sampled_ms = clock_boot_ms();
    loop_timer_start(&c->release, WINDOW_MIN_MS);
}

static void cpu_sampler_start(struct cpu_sampler *c)
{
    if (fiber_group_is_empty(&c->sampling))
        fiber_spawn(&c->sampling, c->server->loop, "cpu sample", cpu_sampler_sample, c);
}

static void cpu_sampler_on_next_sample(struct loop_timer *t)
{
    cpu_sampler_start(container_of(t, struct cpu_sampler, next_sample));
}

void cpu_sampler_request(struct cpu_sampler *c, struct httpd_request *r)
{
    const int64_t now_ms = clock_boot_ms(), interval_ms = now_ms - c->requested_ms;
    const bool is_recent = c->sampled_ms && now_ms - c->sampled_ms <= WINDOW_MAX_MS;
    const bool is_maturing = loop_timer_running(&c->release);

    if (c->requested_ms && interval_ms > WINDOW_MAX_MS && interval_ms <= REQUEST_INTERVAL_MAX_MS)
        loop_timer_start(&c->next_sample, interval_ms - WINDOW_MS);
    c->requested_ms = now_ms;
    if (is_recent && !is_maturing) {
        c->sampled_ms = now_ms; /* The page is a sample too. */
        c->serve(c->server, r);
        return;
    }
    struct cpu_waiter *w = NEW(struct cpu_waiter);
    w->request = r;
    list_push_back(&c->waiters, &w->node);
    httpd_request_on_end(r, cpu_waiter_free, w);
    if (!is_maturing)
        cpu_sampler_start(c);
}

void cpu_sampler_init(struct cpu_sampler *c, struct server *s, void (*sample)(const struct page *p),
                      void (*serve)(struct server *s, struct httpd_request *r))
{
    *c = (struct cpu_sampler){ .server = s, .sample = sample, .serve = serve };
    loop_timer_init(&c->next_sample, s->loop, "cpu sample", cpu_sampler_on_next_sample);
    loop_timer_init(&c->release, s->loop, "cpu sample", cpu_sampler_on_release);
    list_init(&c->waiters);
}

void cpu_sampler_done(struct cpu_sampler *c)
{
    loop_timer_stop(&c->next_sample);
    loop_timer_stop(&c->release);
    fiber_group_cancel(&c->sampling);
}
