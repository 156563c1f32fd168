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

struct cpu_sample_work {
    struct page page; /* first */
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
    const struct cpu_sample_work *w = request;

    (void)err;
    w->sample(&w->page);
    return 0;
}

static void cpu_sampler_on_sampled(void *user, const struct err *err)
{
    struct cpu_sampler *c = user;

    (void)err;
    c->sampled_ms = clock_boot_ms();
    loop_timer_start(&c->release, WINDOW_MIN_MS);
}

static void cpu_sampler_start(struct cpu_sampler *c)
{
    const struct server *s = c->server;
    struct cpu_sample_work *w = work_new(sizeof(*w));
    struct work *work = &w->page.work;

    w->sample = c->sample;
    w->page.server_started_wall_ns = s->started_wall_ns;
    s->deps.usage(s->deps.user, work->arena, &w->page.usage);
    list_push_back(&c->works, &work->node);
    work_start(work, s->loop, WORKER_READ, cpu_sampler_run, cpu_sampler_on_sampled, c);
}

static void cpu_sampler_on_next_sample(struct loop_timer *t)
{
    struct cpu_sampler *c = container_of(t, struct cpu_sampler, next_sample);

    if (list_empty(&c->works))
        cpu_sampler_start(c);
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
    if (!is_maturing && list_empty(&c->works))
        cpu_sampler_start(c);
}

void cpu_sampler_init(struct cpu_sampler *c, struct server *s, void (*sample)(const struct page *p),
                      void (*serve)(struct server *s, struct httpd_request *r))
{
    *c = (struct cpu_sampler){ .server = s, .sample = sample, .serve = serve };
    loop_timer_init(&c->next_sample, s->loop, "cpu sample", cpu_sampler_on_next_sample);
    loop_timer_init(&c->release, s->loop, "cpu sample", cpu_sampler_on_release);
    list_init(&c->waiters);
    list_init(&c->works);
}

void cpu_sampler_done(struct cpu_sampler *c)
{
    loop_timer_stop(&c->next_sample);
    loop_timer_stop(&c->release);
    works_forget(&c->works);
}
