/* SPDX-License-Identifier: Apache-2.0 */
/* log_retention.c - retains and prunes the logs of deleted pods on workers. Its timer runs only while there are any. */
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/presence.h"
#include "config/config.h"
#include "files_private.h"
#include "io/local.h"
#include "logs/deleted_logs.h"

enum { PRUNE_DELAY_MS = 5000, PRUNE_RETRY_MS = 60000 }; /* The delay lets one run cover a burst of deletions. */

struct log_retention {
    struct pod_log_retention port;
    const struct pod_settings *settings;
    struct deleted_logs_limits limits;
    struct fiber_group pruning;
    struct loop_timer timer;
    bool is_stale; /* Something has changed since the last pruning began. */
};

struct retention_job {
    const char *logs_dir, *pod_dir;
    struct deleted_logs_limits limits;
    int64_t deleted_wall_ns, next_ms;
};

static struct retention_job retention_job_of(const struct log_retention *r)
{
    struct retention_job job = { .logs_dir = r->settings->logs_dir };

    if (!r->settings->policy.disk_is_short)
        job.limits = r->limits;
    return job;
}

static int retention_run_prune(void *user, struct err *err)
{
    struct retention_job *job = user;

    job->next_ms = deleted_logs_prune(job->logs_dir, &job->limits, clock_wall_ns(), err);
    return job->next_ms < 0 ? err->code : 0;
}

static void retention_prune(void *user)
{
    struct log_retention *r = user;
    struct retention_job job = retention_job_of(r);
    struct err err = ERR_INIT;

    const int result = fiber_run_on_worker(WORKER_DISK, retention_run_prune, &job, &err);
    if (fiber_is_cancelled())
        return;

    if (result < 0) {
        log_warn("pod", "cannot prune the logs of deleted pods, retrying", "error=" LOG_Q, LOG_QUOTE(err.msg));
        job.next_ms = PRUNE_RETRY_MS;
    }
    if (r->is_stale || job.next_ms)
        loop_timer_start(&r->timer, r->is_stale || job.next_ms < PRUNE_DELAY_MS ? PRUNE_DELAY_MS : job.next_ms);
}

static void retention_on_timer(struct loop_timer *t)
{
    struct log_retention *r = container_of(t, struct log_retention, timer);
    const bool is_pruning = !fiber_group_is_empty(&r->pruning);

    r->is_stale = is_pruning;
    if (!is_pruning)
        fiber_spawn(&r->pruning, t->loop, "logs of deleted pods", retention_prune, r);
}

static void retention_reclaim(struct pod_log_retention *port)
{
    loop_timer_start(&container_of(port, struct log_retention, port)->timer, 0);
}

static int retention_run_add(void *user, struct err *err)
{
    const struct retention_job *w = user;

    if (w->limits.max_age_ms) {
        if (deleted_logs_add(w->logs_dir, w->pod_dir, w->deleted_wall_ns, err) == 0)
            return 0;
        log_warn("pod", "cannot retain the logs of a deleted pod, removing them", "error=" LOG_Q, LOG_QUOTE(err->msg));
        err_clear(err);
    }
    return path_remove_tree(w->pod_dir, err);
}

/* The callers are cancelled before the provider is freed. */
static int retention_add(struct pod_log_retention *port, const char *pod_dir, int64_t deleted_wall_ns, struct err *err)
{
    struct log_retention *r = container_of(port, struct log_retention, port);
    struct retention_job job = retention_job_of(r);

    job.pod_dir = pod_dir;
    job.deleted_wall_ns = deleted_wall_ns;
    const int result = files_run_on_worker(WORKER_RUNTIME, retention_run_add, &job, err);

    if (!fiber_is_cancelled() && job.limits.max_age_ms && !r->is_stale) {
        r->is_stale = true;
        loop_timer_start(&r->timer, PRUNE_DELAY_MS);
    }
    return result;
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
    fiber_group_cancel(&r->pruning);
    free(r);
}
