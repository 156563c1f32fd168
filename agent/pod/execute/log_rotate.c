/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Log rotation (containerLogMaxSize, containerLogMaxFiles). Rotation is a rename and a word to the supervisor, which
 * opens the file anew; so no line is lost. What sizes files have and which go is worked out on a worker behind the
 * port; this file only says which logs there are.
 */
#include "base/clock.h"
#include "base/mem.h"
#include "worker.h"

/* A log that has grown too large may be flooded: it is checked each second until it is not. The name of a rotated
 * file has seconds in it, so it cannot be more often. */
#define FLOOD_CHECK_MS 1000

static void on_reopened(void *user, const struct err *err, const void *result)
{
    (void)err, (void)result; /* a container that has ended meanwhile writes no more */
    call_free(user);
}

/* 0: renamed, to be opened anew; -EAGAIN: not large enough yet. */
static void on_rotated(void *user, const struct err *err)
{
    struct pod_call *call = user;
    struct rt_containers *containers = call->all->ports->runtime->containers;
    if (err || !call->worker || !containers->ops->reopen_log) {
        call_free(call);
        return;
    }
    if (call->all->settings->log_check_ms > FLOOD_CHECK_MS)
        loop_timer_start(&call->all->rotate, FLOOD_CHECK_MS);
    call->op =
        containers->ops->reopen_log(containers, call->id, &(struct rt_call){ .done = on_reopened, .user = call });
}

static void rotate_pod(struct pod_worker *w)
{
    const struct pod_settings *s = w->all->settings;
    struct rt_containers *containers = w->all->ports->runtime->containers;
    struct rt_container_list list = containers->ops->list(containers, w->record->uid);
    for (size_t i = 0; i < list.len && !w->backend_is_stale; i++) {
        const struct rt_container *c = list.items[i];
        if (c->state != RT_CONTAINER_RUNNING || !c->log_path)
            continue;
        struct pod_call *call = call_new(w, ACT_NONE, NULL);
        call->id = xstrdup(c->id);
        pod_files_rotate(w->all->ports->files, c->log_path, s->log_max_bytes, s->log_max_files, on_rotated, call);
    }
}

struct metric pods_look_seconds = METRIC_HISTOGRAM("", metric_seconds),
              pods_look_interval_seconds = METRIC_HISTOGRAM("", metric_seconds);

static void on_rotate(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, rotate);
    int64_t now_ns = clock_boot_ns(), before_ns = TAKE(p->looked_boot_ns, now_ns);
    struct pod_worker *w;
    for (size_t i = 0; (w = worker_next_active(p, &i));)
        rotate_pod(w);
    metric_observe(&pods_look_seconds, (double)(clock_boot_ns() - now_ns) / NS_PER_S, "");
    if (before_ns)
        metric_observe(&pods_look_interval_seconds, (double)(now_ns - before_ns) / NS_PER_S, "");
    loop_timer_start(t, p->settings->log_check_ms);
}

void log_rotate_start(struct pods *p)
{
    loop_timer_init(&p->rotate, p->ports->loop, "log rotation", on_rotate);
    if (p->settings->log_check_ms > 0)
        loop_timer_start(&p->rotate, p->settings->log_check_ms);
}
