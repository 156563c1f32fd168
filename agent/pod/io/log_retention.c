/* SPDX-License-Identifier: Apache-2.0 */
/* log_retention.c - retains and prunes the logs of deleted pods on workers. Its timer runs only while there are any. */
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/presence.h"
#include "base/work.h"
#include "config/config.h"
#include "io/local.h"
#include "logs/deleted_logs.h"

enum { PRUNE_DELAY_MS = 5000, PRUNE_RETRY_MS = 60000 }; /* The delay lets one run cover a burst of deletions. */

struct log_retention {
    struct pod_log_retention port;
    const struct pod_settings *settings;
    struct deleted_logs_limits limits;
    struct list works;
    struct loop_timer timer;
    bool is_pruning;
    bool is_stale; /* Something has changed since the last pruning began. */
};

struct retention_work {
    struct work work;
    struct log_retention *owner;
    const char *logs_dir, *pod_dir;
    struct deleted_logs_limits limits;
    int64_t deleted_wall_ns, next_ms;
    pod_done_fn done;
    void *user;
};

static struct retention_work *retention_work_new(struct log_retention *r)
{
    struct retention_work *w = work_new(sizeof(*w));

    w->owner = r;
    w->logs_dir = arena_strdup(w->work.arena, r->settings->logs_dir);
    if (!r->settings->policy.disk_is_short)
        w->limits = r->limits;
    list_push_back(&r->works, &w->work.node);
    return w;
}

static int retention_run_prune(void *request, struct err *err)
{
    struct retention_work *w = request;

    w->next_ms = deleted_logs_prune(w->logs_dir, &w->limits, clock_wall_ns(), err);
    return w->next_ms < 0 ? err->code : 0;
}

static void retention_on_pruned(void *user, const struct err *err)
{
    const struct retention_work *w = user;
    struct log_retention *r = w->owner;
    const int64_t next_ms = err ? PRUNE_RETRY_MS : w->next_ms;

    r->is_pruning = false;
    if (err)
        log_warn("pod", "cannot prune the logs of deleted pods, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
    if (r->is_stale || next_ms)
        loop_timer_start(&r->timer, r->is_stale || next_ms < PRUNE_DELAY_MS ? PRUNE_DELAY_MS : next_ms);
}

static void retention_on_timer(struct loop_timer *t)
{
    struct log_retention *r = container_of(t, struct log_retention, timer);

    r->is_stale = r->is_pruning;
    if (r->is_pruning)
        return;
    r->is_pruning = true;
    struct retention_work *w = retention_work_new(r);

    work_start(&w->work, t->loop, WORKER_DISK, retention_run_prune, retention_on_pruned, w);
}

static void retention_reclaim(struct pod_log_retention *port)
{
    loop_timer_start(&container_of(port, struct log_retention, port)->timer, 0);
}

static int retention_run_add(void *request, struct err *err)
{
    const struct retention_work *w = request;

    if (w->limits.max_age_ms) {
        if (deleted_logs_add(w->logs_dir, w->pod_dir, w->deleted_wall_ns, err) == 0)
            return 0;
        log_warn("pod", "cannot retain the logs of a deleted pod, removing them", "error=" LOG_Q, LOG_QUOTE(err->msg));
        err_clear(err);
    }
    return path_remove_tree(w->pod_dir, err);
}

static void retention_on_added(void *user, const struct err *err)
{
    const struct retention_work *w = user;

    if (w->limits.max_age_ms && !w->owner->is_stale) {
        w->owner->is_stale = true;
        loop_timer_start(&w->owner->timer, PRUNE_DELAY_MS);
    }
    w->done(w->user, err);
}

static void retention_add(struct pod_log_retention *port, const char *pod_dir, int64_t deleted_wall_ns,
                          pod_done_fn done, void *user)
{
    struct log_retention *r = container_of(port, struct log_retention, port);
    struct retention_work *w = retention_work_new(r);

    w->pod_dir = arena_strdup(w->work.arena, pod_dir);
    w->deleted_wall_ns = deleted_wall_ns;
    w->done = done;
    w->user = user;
    work_start(&w->work, r->timer.loop, WORKER_RUNTIME, retention_run_add, retention_on_added, w);
}

struct pod_log_retention *log_retention_new(struct loop *loop, const struct pod_settings *settings,
                                            const struct config *config)
{
    AUTO(free) char *dir = xasprintf("%s/" DELETED_LOGS_DIR, settings->logs_dir);

    /* After the setting has been turned off, the old logs are removed. A guest leaves those of the node alone. */
    if (!config->deleted_logs_ms && (config->guest || path_presence(dir, NULL) == PATH_ABSENT))
        return NULL;
    struct log_retention *r = NEW(struct log_retention);

    *r = (struct log_retention){
        .port = { .add = retention_add, .reclaim = retention_reclaim },
        .settings = settings,
        .limits = { .max_age_ms = config->deleted_logs_ms, .max_bytes = config->deleted_logs_bytes },
    };
    list_init(&r->works);
    loop_timer_init(&r->timer, loop, "logs of deleted pods", retention_on_timer);
    loop_timer_start(&r->timer, 0);
    return &r->port;
}

void log_retention_free(struct pod_log_retention *port)
{
    if (!port)
        return;
    struct log_retention *r = container_of(port, struct log_retention, port);

    loop_timer_stop(&r->timer);
    works_forget(&r->works);
    free(r);
}
