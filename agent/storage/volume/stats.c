/* SPDX-License-Identifier: Apache-2.0 */
#include "volume/stats.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/isolate.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "volume/volume.h"

enum { STATFS_DEADLINE_MS = 1000, PAGE_WAIT_MS = 3000, RETRY_MS = 2000, FORGET_MS = 2 * 60 * 1000 };

struct statfs_result { /* A child writes one for each of its paths. */
    int code;
    bool slow; /* It has taken too long for a batch that pages wait for. */
    struct volume_room fs;
};

struct measured_volume {
    char *path;
    struct statfs_result result;
    bool measuring;
    int64_t requested_ms;
    int64_t retry_ms; /* when a volume that does not respond is tried again; 0: it responds */
};

struct statfs_batch {
    struct list node;
    struct volume_stats *stats;
    struct isolated child;
    bool background; /* No page waits for it. */
    size_t len;
    struct measured_volume *volumes[];
};

struct stats_waiter {
    struct list node;
    struct loop_timer timer;
    void (*done)(void *user);
    void *user;
};

struct volume_stats {
    struct loop *loop;
    struct map volumes; /* path → struct measured_volume */
    struct list batches, waiters;
    size_t awaited; /* the number of batches that are not in the background */
};

/* ---- waiting pages ---- */

static void stats_waiter_finish(struct loop_timer *t)
{
    struct stats_waiter *w = container_of(t, struct stats_waiter, timer);

    loop_timer_stop(&w->timer);
    list_remove(&w->node);
    w->done(w->user);
    free(w);
}

static void stats_waiters_finish(struct volume_stats *s)
{
    struct stats_waiter *w;

    list_each(w, &s->waiters, struct stats_waiter, node)
        stats_waiter_finish(&w->timer);
}

/* ---- batches ---- */

static int statfs_batch_run(struct isolated *job, struct err *err)
{
    const struct statfs_batch *m = container_of(job, struct statfs_batch, child);

    (void)err;
    for (size_t i = 0; i < m->len; i++) {
        const int64_t began_ms = clock_boot_ms();
        struct statfs_result result = { .code = isolated_enter(m->volumes[i]->path, NULL) };

        if (result.code == 0)
            result.code = volume_measure(m->volumes[i]->path, &result.fs);
        result.slow = clock_boot_ms() - began_ms > STATFS_DEADLINE_MS / 2;
        isolated_write(&result, sizeof(result));
    }
    return 0;
}

static void store_result(struct measured_volume *v, const struct statfs_result *result)
{
    const bool hangs = result->code == -ETIMEDOUT;

    if (hangs && !v->retry_ms)
        log_warn("volumes", "a volume does not respond; its statistics are left out", "path=" LOG_Q,
                 LOG_QUOTE(v->path));
    if (!hangs && v->retry_ms)
        log_info("volumes", "a volume responds again", "path=" LOG_Q, LOG_QUOTE(v->path));
    v->result = *result;
    v->retry_ms = hangs ? clock_boot_ms() + RETRY_MS : 0;
}

static void statfs_batch_free(struct statfs_batch *m)
{
    isolated_cancel(&m->child);
    list_remove(&m->node);
    if (!m->background)
        m->stats->awaited--;
    free(m);
}

static void statfs_batch_start(struct volume_stats *s, struct measured_volume *const *volumes, size_t len,
                               bool background);

static void statfs_batch_on_done(struct isolated *job, const struct isolated_result *r)
{
    struct statfs_batch *m = container_of(job, struct statfs_batch, child);
    struct volume_stats *s = m->stats;
    const struct statfs_result *results = r->output;
    const size_t done = r->output_len / sizeof(*results);

    for (size_t i = 0; i < m->len; i++)
        m->volumes[i]->measuring = false;
    for (size_t i = 0; i < done; i++)
        store_result(m->volumes[i], &results[i]);
    if (r->err && r->err->code == -ETIMEDOUT && done < m->len) {
        /* Volumes often hang together. Halving the rest finds n of them within log n deadlines. */
        struct measured_volume *const *rest = m->volumes + done + 1;
        const size_t left = m->len - done - 1;

        store_result(m->volumes[done], &(struct statfs_result){ .code = -ETIMEDOUT });
        statfs_batch_start(s, rest, left / 2, false);
        statfs_batch_start(s, rest + left / 2, left - left / 2, false);
    } else if (r->err && log_is_news(clock_boot_ms(), "volume stats %d", r->err->code)) {
        log_warn("volumes", "cannot measure volumes", "error=" LOG_Q, LOG_QUOTE(r->err->msg));
    }
    statfs_batch_free(m);
    if (s->awaited == 0)
        stats_waiters_finish(s);
}

static void statfs_batch_start(struct volume_stats *s, struct measured_volume *const *volumes, size_t len,
                               bool background)
{
    struct err err = ERR_INIT;

    if (len == 0)
        return;
    struct statfs_batch *m = xcalloc(1, sizeof(*m) + len * sizeof(struct measured_volume *));
    *m = (struct statfs_batch){ .stats = s, .background = background, .len = len };
    for (size_t i = 0; i < len; i++) {
        m->volumes[i] = volumes[i];
        volumes[i]->measuring = true;
    }
    list_push_back(&s->batches, &m->node);
    if (!background)
        s->awaited++;
    const int64_t deadline_ms = background ? ISOLATED_DEADLINE_MS : STATFS_DEADLINE_MS;
    if (isolated_start(&m->child, s->loop, deadline_ms, statfs_batch_run, statfs_batch_on_done, &err) < 0)
        statfs_batch_on_done(&m->child, &(struct isolated_result){ .err = &err });
}

/* ---- the volumes ---- */

static struct measured_volume *measured_volume_get(struct volume_stats *s, const char *path)
{
    struct measured_volume *v = map_get(&s->volumes, path);

    if (v)
        return v;
    v = NEW(struct measured_volume);
    *v = (struct measured_volume){ .path = xstrdup(path), .result.code = -ENODATA };
    (void)map_put(&s->volumes, path, v);
    return v;
}

static void forget_volumes(struct volume_stats *s, int64_t requested_before_ms, bool all)
{
    const char *path;
    struct measured_volume *v;

    map_each_entry(path, v, &s->volumes) {
        if (!all && (v->measuring || v->requested_ms >= requested_before_ms))
            continue;
        (void)map_remove(&s->volumes, v->path);
        free(v->path);
        free(v);
    }
}

void volume_stats_refresh(struct volume_stats *s, const char *const *paths, size_t len, void (*done)(void *user),
                          void *user)
{
    AUTO(free) struct measured_volume **batch = xcalloc(len, sizeof(struct measured_volume *));
    const int64_t now_ms = clock_boot_ms();
    size_t batch_len = 0;

    for (size_t i = 0; i < len; i++) {
        struct measured_volume *v = measured_volume_get(s, paths[i]);

        v->requested_ms = now_ms;
        if (v->measuring || now_ms < v->retry_ms)
            continue;
        if (v->retry_ms || v->result.slow)
            statfs_batch_start(s, &v, 1, true);
        else
            batch[batch_len++] = v;
    }
    statfs_batch_start(s, batch, batch_len, false);
    forget_volumes(s, now_ms - FORGET_MS, false);
    if (len == 0 || s->awaited == 0) {
        done(user);
        return;
    }
    struct stats_waiter *w = NEW(struct stats_waiter);
    *w = (struct stats_waiter){ .done = done, .user = user };
    list_push_back(&s->waiters, &w->node);
    loop_timer_init(&w->timer, s->loop, "volume stats", stats_waiter_finish);
    loop_timer_start(&w->timer, PAGE_WAIT_MS);
}

const struct volume_room *volume_stats_get(const struct volume_stats *s, const char *path)
{
    const struct measured_volume *v = map_get(&s->volumes, path);

    return v && v->result.code == 0 ? &v->result.fs : NULL;
}

struct volume_stats *volume_stats_new(struct loop *loop)
{
    struct volume_stats *s = NEW(struct volume_stats);

    s->loop = loop;
    list_init(&s->batches);
    list_init(&s->waiters);
    return s;
}

struct volume_stats *volume_stats_free(struct volume_stats *s)
{
    if (!s)
        return NULL;
    stats_waiters_finish(s);
    list_destroy(&s->batches, struct statfs_batch, node, statfs_batch_free);
    forget_volumes(s, 0, true);
    map_done(&s->volumes);
    free(s);
    return NULL;
}
