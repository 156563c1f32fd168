/* SPDX-License-Identifier: Apache-2.0 */
/*
 * strangers.c - paces the TLS work for clients that have not been authenticated.
 *
 * Anybody can ask for a signature, and a thousand connections can do so at once. So a connection that is ready waits
 * here, and the clients' addresses take turns. Each round of the loop runs one step, and all steps together get a
 * third of the time.
 */
#include <time.h>

#include "base/clock.h"
#include "base/subject.h"
#include "httpd_private.h"

#undef clock_gettime /* The CPU time of a thread is not a time that a simulator replaces. */

enum {
    TIME_PER_CPU_TIME = 3,
    /* The steps pause when they are this far ahead of their share, until they are half as far. */
    AHEAD_MAX_MS = 120,
};

static int64_t thread_cpu_ns(void)
{
    struct timespec t = { .tv_sec = 0 };

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

static void strangers_schedule(struct httpd_strangers *s)
{
    if (!fair_queue_is_idle(&s->waiting) && !loop_timer_running(&s->pause))
        loop_defer_start(&s->step);
}

static void strangers_charge(struct httpd_strangers *s, int64_t cpu_ns)
{
    const int64_t now_ns = clock_boot_ns();

    if (s->paid_boot_ns < now_ns - cpu_ns)
        s->paid_boot_ns = now_ns - cpu_ns;
    s->paid_boot_ns += cpu_ns * TIME_PER_CPU_TIME;
    const int64_t ahead_ms = (s->paid_boot_ns - now_ns) / NS_PER_MS;

    if (ahead_ms < AHEAD_MAX_MS)
        return;
    loop_defer_stop(&s->step);
    loop_timer_start(&s->pause, ahead_ms - AHEAD_MAX_MS / 2);
}

static void strangers_on_step(struct loop_defer *d)
{
    struct httpd_strangers *s = container_of(d, struct httpd_strangers, step);
    struct list *node = fair_queue_take(&s->waiting);

    if (!node)
        return;
    struct httpd_connection *c = list_entry(node, struct httpd_connection, turn);
    const int64_t before_ns = thread_cpu_ns();

    fair_queue_release(&s->waiting, subject_of(c->peer));
    httpd_connection_advance(c);
    strangers_charge(s, thread_cpu_ns() - before_ns);
    strangers_schedule(s);
}

static void strangers_on_pause_end(struct loop_timer *t)
{
    strangers_schedule(container_of(t, struct httpd_strangers, pause));
}

void httpd_strangers_init(struct httpd_strangers *s, struct loop *loop)
{
    fair_queue_init(&s->waiting, (struct fair_limits){ .slots = 1, .per_tenant = 1, .per_subject = 1 });
    loop_defer_init(&s->step, loop, "httpd.stranger", strangers_on_step);
    loop_timer_init(&s->pause, loop, "httpd.stranger", strangers_on_pause_end);
}

void httpd_strangers_stop(struct httpd_strangers *s)
{
    loop_defer_stop(&s->step);
    loop_timer_stop(&s->pause);
}

void httpd_strangers_add(struct httpd_strangers *s, struct httpd_connection *c)
{
    if (!list_linked(&c->turn))
        fair_queue_push(&s->waiting, subject_of(c->peer), &c->turn);
    strangers_schedule(s);
}

void httpd_strangers_remove(struct httpd_strangers *s, struct httpd_connection *c)
{
    if (list_linked(&c->turn))
        fair_queue_remove(&s->waiting, subject_of(c->peer), &c->turn);
}
