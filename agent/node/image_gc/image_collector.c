/* SPDX-License-Identifier: Apache-2.0 */
/*
 * image_collector.c - a round lists containers and images, and then removes one image after the other, first for its
 * age, then for the disk, until nothing is left to do.
 */
#include "image_collector.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/fiber.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "events/events.h"
#include "machine_info/usage.h"
#include "rt/wait.h"

#define PERIOD_MS       (5 * 60 * 1000)
#define OUTAGE_RETRY_MS (10 * 1000)

struct image_collector {
    struct image_collector_opts opts;
    struct loop_timer timer;
    struct image_uses uses;
    int64_t began_ms;
    struct fiber_group round;
    bool failed_before;
    void (*emptied)(void *user); /* NULL: nobody wants all unused images to go */
    void *emptied_user;
};

struct image_round {
    bool all;              /* that are not used, whatever the disk */
    bool measured;         /* the disk, once nothing is too old */
    int percent;           /* of it in use */
    int64_t disk_bytes;    /* all of it */
    int64_t wanted, freed; /* bytes */
    struct err failed;     /* the first removal that did not work */
};

static void collector_destroy(struct image_collector *c)
{
    loop_timer_stop(&c->timer);
    image_uses_done(&c->uses);
    free(c);
}

static bool collects_by_itself(const struct config *config)
{
    return config->image_gc_high_percent != 100 || config->image_gc_max_age_ms != 0;
}

/* ---- the end of a round, in the kubelet's words ---- */

static char *size_text(int64_t bytes)
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
    double value = (double)bytes;
    size_t unit = 0;

    for (; value >= 1024 && unit + 1 < ARRAY_LEN(units); unit++)
        value /= 1024;
    return xasprintf("%.*f %s", unit ? 1 : 0, value, units[unit]);
}

static void check_round(struct image_collector *c, const struct image_round *r, struct err *err)
{
    AUTO(free) char *disk = size_text(r->disk_bytes);

    if (r->failed.code) {
        err_set(err, r->failed.code,
                "wanted to free %" PRId64 " bytes, but freed %" PRId64 " bytes space with errors in image deletion: %s",
                r->wanted, r->freed, r->failed.msg);
    } else if (r->measured && r->disk_bytes <= 0) {
        err_set(err, -EINVAL, "invalid capacity 0 on image filesystem");
        c->opts.record(c->opts.user, EVENT_WARNING, "InvalidDiskCapacity", err->msg);
    } else if (r->freed < r->wanted && !c->opts.is_secondary) {
        err_set(
            err, -ENOSPC,
            "Insufficient free disk space on the node's image filesystem (%d%% of %s used). Failed to free sufficient "
            "space by deleting unused images (freed %" PRId64 " bytes). Investigate disk usage, as it could be used by "
            "active images, logs, volumes, or other data.",
            r->percent, disk, r->freed);
        c->opts.record(c->opts.user, EVENT_WARNING, "FreeDiskSpaceFailed", err->msg);
    }
}

static void end_round(struct image_collector *c, const struct image_round *r, struct err *err)
{
    if (!err->code && !r->all)
        check_round(c, r, err);
    if (err->code) {
        log_warn("image", "image garbage collection failed", "error=" LOG_Q, LOG_QUOTE(err->msg));
        if (c->failed_before) /* once may be chance */
            c->opts.record(c->opts.user, EVENT_WARNING, "ImageGCFailed", err->msg);
    }
    c->failed_before = err->code != 0;
    if (r->all)
        TAKE(c->emptied, NULL)(c->emptied_user);
    if (c->emptied)
        loop_timer_start(&c->timer, 0);
    else if (collects_by_itself(c->opts.config))
        loop_timer_start(&c->timer,
                         c->opts.runtime->health(c->opts.runtime).lists_are_stale ? OUTAGE_RETRY_MS : PERIOD_MS);
}

/* ---- a round ---- */

static const struct image_use *choose_next(struct image_collector *c, const struct image_round *r)
{
    int64_t now_ms = clock_boot_ms();
    const struct image_use *use = r->measured ? NULL : image_next_old(&c->uses, c->opts.config, now_ms, c->began_ms);

    if (use)
        return use;
    if (r->all)
        return image_next_for_space(&c->uses, c->opts.config, now_ms);
    return r->freed < r->wanted ? image_next_for_space(&c->uses, c->opts.config, now_ms) : NULL;
}

struct disk_measurement {
    const struct config *config;
    const char *images_dir;
    struct machine_usage *usage;
};

static int disk_measurement_run(void *user, struct err *err)
{
    const struct disk_measurement *m = user;

    (void)err;
    machine_disks_measure(m->config, m->images_dir, m->usage);
    return 0;
}

static int measure_disk(const struct image_collector *c, struct machine_usage *ret, struct err *err)
{
    AUTO(free) char *images_dir = xstrdup(c->opts.runtime->images_dir);
    struct disk_measurement m = { c->opts.config, images_dir, ret };

    (void)fiber_run_on_worker(WORKER_READ, disk_measurement_run, &m, NULL);
    return fiber_check_cancelled(err);
}

/* Partial downloads go first, so that no image is removed and no pod is evicted for the space that they take. */
static int discard_partial_downloads(struct image_collector *c, const struct image_round *round, struct err *err)
{
    struct rt_images *images = c->opts.runtime->images;
    struct machine_usage usage = { 0 };
    struct rt_wait wait;
    bool needs_space = round->all;
    const int r = measure_disk(c, &usage, err);

    if (r < 0)
        return r;
    if (usage.imagefs_bytes > 0)
        needs_space |= image_bytes_to_free(c->opts.config, usage.imagefs_bytes, usage.imagefs_available_bytes) > 0;
    if (!images->ops->discard_partial || !needs_space)
        return 0;

    /* After a failure, images make the space. */
    rt_wait_init(&wait, 0, NULL, NULL);
    (void)rt_wait(&wait, images->ops->discard_partial(images, &wait.call), NULL);
    return fiber_check_cancelled(err);
}

struct image_listing {
    struct image_uses *uses;
    char **used; /* images of containers and pods */
};

static void on_image_list(void *user, const void *images)
{
    const struct image_listing *listing = user;

    image_uses_update(listing->uses, images, listing->used, clock_boot_ms());
}

static int list_images(struct image_collector *c, const struct image_round *round, struct err *err)
{
    struct rt_containers *containers = c->opts.runtime->containers;
    struct rt_images *images = c->opts.runtime->images;
    const struct rt_container_list list = containers->ops->list(containers, NULL);
    AUTO(strv_free) char **used = strv_new();
    struct rt_wait wait;

    for (size_t i = 0; i < list.len; i++)
        if (list.items[i]->image_id)
            strv_push(&used, list.items[i]->image_id);
    c->opts.list_used(c->opts.user, !round->all, &used);

    struct image_listing listing = { &c->uses, used };
    rt_wait_init(&wait, 0, on_image_list, &listing);
    const int r = rt_wait(&wait, images->ops->list(images, &wait.call), err);
    if (r < 0)
        return r;
    return fiber_check_cancelled(err);
}

static void remove_image(struct image_collector *c, struct image_round *round, const struct image_use *use)
{
    struct rt_images *images = c->opts.runtime->images;
    AUTO(free) char *id = xstrdup(use->id);
    const int64_t bytes = (int64_t)use->bytes;
    const int64_t started_boot_ns = clock_boot_ns();
    struct err err = ERR_INIT;
    struct rt_wait wait;

    rt_wait_init(&wait, 0, NULL, NULL);
    const int r = rt_wait(&wait, images->ops->remove(images, id, &wait.call), &err);
    rt_call_note("remove_image", clock_boot_ns() - started_boot_ns, r < 0);
    if (fiber_is_cancelled())
        return;

    if (r < 0) {
        if (r != -EBUSY && !round->failed.code) /* busy: a container of another process has it */
            err_copy(&round->failed, &err);
        log_info("image", "cannot remove an unused image", "image=%s error=" LOG_Q, id, LOG_QUOTE(err.msg));
        image_uses_keep(&c->uses, id);
        return;
    }

    image_uses_forget(&c->uses, id);
    if (c->opts.removed)
        c->opts.removed(c->opts.user);
    if (round->measured)
        round->freed += bytes;
    log_info("image", "unused image removed", "image=%s bytes=%" PRId64 " reason=%s", id, bytes,
             round->measured || round->all ? "space" : "age");
}

static int remove_images(struct image_collector *c, struct image_round *round, struct err *err)
{
    const struct image_use *use;

    while (!fiber_is_cancelled() && (use = choose_next(c, round)))
        remove_image(c, round, use);
    return fiber_check_cancelled(err);
}

static int remove_images_for_space(struct image_collector *c, struct image_round *round, struct err *err)
{
    struct machine_usage usage = { 0 };
    const int r = measure_disk(c, &usage, err);

    if (r < 0)
        return r;
    round->measured = true;
    round->disk_bytes = usage.imagefs_bytes;
    if (usage.imagefs_bytes > 0) {
        round->percent = image_disk_percent(usage.imagefs_bytes, usage.imagefs_available_bytes);
        round->wanted = image_bytes_to_free(c->opts.config, usage.imagefs_bytes, usage.imagefs_available_bytes);
    }
    return remove_images(c, round, err);
}

static int collect_images(struct image_collector *c, struct image_round *round, struct err *err)
{
    int r = discard_partial_downloads(c, round, err);

    if (r < 0)
        return r;
    if (c->opts.runtime->health(c->opts.runtime).lists_are_stale) /* Any image may be in use. */
        return 0;
    r = list_images(c, round, err);
    if (r < 0)
        return r;
    r = remove_images(c, round, err);
    if (r < 0 || round->all)
        return r;
    return remove_images_for_space(c, round, err);
}

static void run_round(void *user)
{
    struct image_collector *c = user;
    struct image_round round = { .all = c->emptied != NULL };
    struct err err = ERR_INIT;

    (void)collect_images(c, &round, &err);
    if (fiber_is_cancelled())
        collector_destroy(c);
    else
        end_round(c, &round, &err);
}

static void collector_on_timer(struct loop_timer *t)
{
    struct image_collector *c = container_of(t, struct image_collector, timer);

    fiber_spawn(&c->round, t->loop, "image collection", run_round, c);
}

/* ---- new and free ---- */

struct image_collector *image_collector_new(const struct image_collector_opts *opts)
{
    struct image_collector *c = NEW(struct image_collector);
    c->opts = *opts;
    c->began_ms = clock_boot_ms();
    loop_timer_init(&c->timer, opts->loop, "image collection", collector_on_timer);
    if (collects_by_itself(opts->config))
        loop_timer_start(&c->timer, 0);
    return c;
}

struct image_collector *image_collector_free(struct image_collector *c)
{
    if (!c)
        return NULL;
    if (fiber_group_is_empty(&c->round))
        collector_destroy(c);
    else
        fiber_group_cancel(&c->round); /* The round frees the collector, because a pending list still updates it. */
    return NULL;
}

void image_collector_see(struct image_collector *c, const struct rt_image_list *images)
{
    image_uses_see(&c->uses, images, clock_boot_ms());
}

void image_collector_empty(struct image_collector *c, void (*fn)(void *user), void *user)
{
    c->emptied = fn;
    c->emptied_user = user;
    if (fiber_group_is_empty(&c->round))
        loop_timer_start(&c->timer, 0);
}

/* ---- the choice: pure ---- */

static struct image_use *image_use_of(const struct image_uses *u, const char *id)
{
    for (size_t i = 0; i < u->len; i++)
        if (str_eq(u->items[i].id, id))
            return &u->items[i];
    return NULL;
}

static void drop_at(struct image_uses *u, size_t i)
{
    free(u->items[i].id);
    u->items[i] = u->items[--u->len];
}

void image_uses_done(struct image_uses *u)
{
    while (u->len)
        drop_at(u, u->len - 1);
    free(u->items);
    *u = (struct image_uses){ .items = NULL };
}

void image_uses_forget(struct image_uses *u, const char *id)
{
    struct image_use *use = image_use_of(u, id);

    if (use)
        drop_at(u, (size_t)(use - u->items));
}

void image_uses_keep(struct image_uses *u, const char *id)
{
    struct image_use *use = image_use_of(u, id);

    if (use)
        use->kept = true;
}

void image_uses_see(struct image_uses *u, const struct rt_image_list *images, int64_t now_ms)
{
    for (size_t i = 0; i < images->len; i++) {
        if (image_use_of(u, images->items[i].id))
            continue;
        u->items = xgrow(u->items, &u->cap, u->len + 1, sizeof(*u->items));
        u->items[u->len++] = (struct image_use){ .id = xstrdup(images->items[i].id), .seen_ms = now_ms };
    }
}

void image_uses_update(struct image_uses *u, const struct rt_image_list *images, char *const *used, int64_t now_ms)
{
    image_uses_see(u, images, now_ms);
    for (size_t i = 0; i < u->len; i++)
        u->items[i].here = u->items[i].in_use = u->items[i].kept = false;
    for (size_t i = 0; i < images->len; i++) {
        const struct rt_image *image = &images->items[i];
        struct image_use *use = image_use_of(u, image->id);

        use->here = true;
        use->kept = image->pinned;
        use->bytes = image->disk_bytes ? image->disk_bytes : image->size_bytes;
    }
    for (; *used; used++) {
        struct image_use *use = image_use_of(u, *used);

        if (use) {
            use->in_use = true;
            use->used_ms = now_ms;
        }
    }
    for (size_t i = u->len; i-- > 0;)
        if (!u->items[i].here)
            drop_at(u, i);
}

/* Of those last used before one time and first seen not after another, the one used longest ago. */
static struct image_use *next_to_go(const struct image_uses *u, int64_t used_before_ms, int64_t seen_until_ms)
{
    struct image_use *next = NULL;

    for (size_t i = 0; i < u->len; i++) {
        struct image_use *use = &u->items[i];
        if (use->in_use || use->kept || use->used_ms >= used_before_ms || use->seen_ms > seen_until_ms)
            continue;
        if (!next || use->used_ms < next->used_ms || (use->used_ms == next->used_ms && use->seen_ms < next->seen_ms))
            next = use;
    }
    return next;
}

struct image_use *image_next_old(const struct image_uses *u, const struct config *c, int64_t now_ms, int64_t began_ms)
{
    return c->image_gc_max_age_ms > 0 && now_ms - began_ms > c->image_gc_max_age_ms
               ? next_to_go(u, now_ms - c->image_gc_max_age_ms, INT64_MAX)
               : NULL;
}

struct image_use *image_next_for_space(const struct image_uses *u, const struct config *c, int64_t now_ms)
{
    return next_to_go(u, INT64_MAX, now_ms - c->image_gc_min_age_ms);
}

int image_disk_percent(int64_t bytes, int64_t available_bytes)
{
    return bytes > 0 ? 100 - (int)((double)available_bytes * 100 / (double)bytes) : 0;
}

int64_t image_bytes_to_free(const struct config *c, int64_t bytes, int64_t available_bytes)
{
    if (image_disk_percent(bytes, available_bytes) < c->image_gc_high_percent)
        return 0;
    int64_t amount = bytes / 100 * (100 - c->image_gc_low_percent) - available_bytes;
    return amount > 0 ? amount : 1;
}
