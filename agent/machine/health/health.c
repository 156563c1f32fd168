/* SPDX-License-Identifier: Apache-2.0 */
/* health.c - runs on the loop: it samples the worker pools, sends heartbeats to the monitor and feeds the watchdog. */
#include "health_private.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "health/service_manager.h"

static const char mod[] = "health";

enum { NOTIFY_RETRY_MS = 250 };

struct health {
    struct loop *loop;
    struct health_opts opts;
    struct loop_timer sample, watchdog;
    int64_t watchdog_interval_ms;
    struct pool_progress pools[WORKER_CLASS_NR];
    struct loop_monitor *monitor;
    char *stall;
};

/* The text has no elapsed time in it, because each new text is a new status of the node. */
static char *describe_pool(enum worker_class class_, enum pool_state state, const struct worker_sample *sample)
{
    static const char *const names[WORKER_CLASS_NR] = {
        [WORKER_RUNTIME] = "runtime", [WORKER_DISK] = "disk", [WORKER_READ] = "read"
    };
    AUTO(free) char *location = thread_wait_location(sample->thread_id);

    if (state == POOL_ENDLESS)
        return xasprintf("none of the %zu %s workers finishes its job", sample->threads, names[class_]);
    return xasprintf("all %zu %s workers are blocked%s", sample->threads, names[class_], location);
}

static char *find_stall(struct health *h)
{
    char *stall = NULL;

    for (enum worker_class class_ = 0; class_ < WORKER_CLASS_NR; class_++) {
        const struct worker_sample sample = worker_sample(h->loop, class_);
        const enum pool_state state = pool_progress_update(&h->pools[class_], &sample, h->opts.stall_timeout_ms);

        if (state != POOL_HEALTHY && !stall)
            stall = describe_pool(class_, state, &sample);
    }
    if (!stall && isolated_stuck_len(h->loop) >= LIMIT_STUCK_CHILDREN)
        stall = xasprintf("%d child processes are blocked on hung mounts", LIMIT_STUCK_CHILDREN);
    return stall;
}

static void health_on_sample(struct loop_timer *t)
{
    struct health *h = container_of(t, struct health, sample);
    AUTO(free) char *before = h->stall;

    h->stall = find_stall(h);
    loop_monitor_beat(h->monitor);
    loop_timer_start(t, stall_interval_ms(h->opts.stall_timeout_ms));
    if (str_eq(before, h->stall))
        return;
    if (h->stall)
        log_error(mod, "the agent makes no progress", "cause=" LOG_Q, LOG_QUOTE(h->stall));
    else
        log_info(mod, "the agent makes progress again", "was=" LOG_Q, LOG_QUOTE(before));
    h->opts.changed(h->opts.user, h->stall);
}

static bool notify_systemd(const char *state)
{
    struct err err = ERR_INIT;

    if (service_manager_notify(state, &err) == 0)
        return true;
    if (log_is_news(clock_boot_ms(), "notify systemd %d", err.code))
        log_warn(mod, "cannot notify systemd", "error=" LOG_Q, LOG_QUOTE(err.msg));
    return false;
}

static void health_on_watchdog(struct loop_timer *t)
{
    struct health *h = container_of(t, struct health, watchdog);

    if (h->stall) {
        loop_timer_start(t, NOTIFY_RETRY_MS);
        return;
    }
    const bool notified = notify_systemd("WATCHDOG=1");
    loop_timer_start(t, notified ? h->watchdog_interval_ms : NOTIFY_RETRY_MS);
}

int health_new(struct loop *loop, const struct health_opts *opts, struct health **ret, struct err *err)
{
    struct health *h = NEW(struct health);

    *h = (struct health){ .loop = loop, .opts = *opts };
    loop_timer_init(&h->sample, loop, "health", health_on_sample);
    loop_timer_init(&h->watchdog, loop, "watchdog", health_on_watchdog);
    h->watchdog_interval_ms = service_manager_end_startup();
    const struct blocker_limits limits = blocker_limits_for(opts->stall_timeout_ms, h->watchdog_interval_ms);

    if (loop_monitor_new(loop, opts, limits, &h->monitor, err) < 0) {
        health_free(h);
        return err->code;
    }
    (void)notify_systemd("READY=1");
    loop_timer_start(&h->sample, 0);
    if (h->watchdog_interval_ms)
        loop_timer_start(&h->watchdog, 0);
    *ret = h;
    return 0;
}

struct health *health_free(struct health *h)
{
    if (!h)
        return NULL;
    loop_timer_stop(&h->sample);
    loop_timer_stop(&h->watchdog);
    loop_monitor_free(h->monitor);
    free(h->stall);
    free(h);
    return NULL;
}

const char *health_stall(const struct health *h)
{
    return h->stall;
}
