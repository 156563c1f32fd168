/* SPDX-License-Identifier: Apache-2.0 */
/* pull_layers.c - starts the layers of a pull as the slots allow, and gives each one those below it. */
#include <errno.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "pull_attempt.h"

#define PROGRESS_EVERY_MS 100

void pull_fail(struct pull *p, const struct err *err)
{
    if (!p->err.code)
        p->err = *err;
    store_notify(p->opts->store);
}

void pull_report_progress(struct pull *p, bool now)
{
    struct rt_pull_progress progress = { .layers_total = (unsigned)p->layers_len };
    const int64_t ms = clock_boot_ms();

    if (!now && ms - p->progress_ms < PROGRESS_EVERY_MS)
        return;
    p->progress_ms = ms;
    for (size_t i = 0; i < p->layers_len; i++) {
        const struct pull_layer *l = &p->layers[i];

        progress.bytes_total += (uint64_t)(l->record.size > 0 ? l->record.size : 0);
        progress.bytes_done += l->state == LAYER_DONE && l->record.size > 0 ? (uint64_t)l->record.size : l->bytes;
        progress.layers_done += l->state == LAYER_DONE;
    }
    p->opts->on_progress(p->opts->user, &progress);
}

/* ---- the list ---- */

static void describe_layer(struct pull *p, size_t i, const char **chain_below)
{
    const struct image_document *manifest = &p->docs.manifest.fields.manifest;
    const struct image_spec *spec = &p->docs.config.fields.spec;
    struct pull_layer *l = &p->layers[i];
    char chain[DIGEST_TEXT_MAX];

    l->pull = p;
    if (p->opts->parts) {
        l->source = xstrdup(p->opts->parts->layers[i]);
        l->record.media_type = "application/vnd.docker.image.rootfs.diff.tar";
        l->record.size = -1;
        l->record.diff_id = spec->rootfs.diff_ids.items[i];
    } else {
        const struct image_descriptor *d = &manifest->layers.items[i];

        l->source = pull_blob_source(p, d->digest);
        l->record = (struct image_layer_record){ .media_type = d->media_type, .digest = d->digest, .size = d->size };
        if (!p->docs.is_image || !manifest_is_tar_layer(d))
            return;
        l->record.diff_id = manifest_diff_id(manifest, spec, i);
    }

    manifest_chain(*chain_below, l->record.diff_id, chain);
    l->chain = xstrdup(chain);
    l->record.chain = *chain_below = l->chain;
}

static int list_layers(struct pull *p, struct err *err)
{
    const struct image_document *manifest = &p->docs.manifest.fields.manifest;
    const char *top = NULL;
    size_t stacked = p->opts->parts ? p->opts->parts->layers_len : 0;

    for (size_t i = 0; p->docs.is_image && i < manifest->layers.len; i++)
        stacked += manifest_is_tar_layer(&manifest->layers.items[i]);
    if (stacked > LIMIT_IMAGE_LAYERS)
        return err_set(err, -E2BIG, "the image has %zu layers, but the kernel's overlayfs stacks at most %d", stacked,
                       LIMIT_IMAGE_LAYERS);

    p->layers_len = p->opts->parts ? stacked : manifest->layers.len;
    p->layers = xcalloc(p->layers_len + 1, sizeof(*p->layers));
    p->root_fds = xcalloc(p->layers_len + 1, sizeof(*p->root_fds));
    for (size_t i = 0; i < p->layers_len; i++) {
        describe_layer(p, i, &top);
        p->root_fds[i] = -1;
    }
    for (size_t i = 0; i < p->layers_len; i++)
        p->layers[i].is_top = top && p->layers[i].chain == top;
    return 0;
}

/* ---- the lower layers ---- */

struct root_opening {
    const char *path;
    bool is_unsynced;
    int *ret_fd;
};

static int root_opening_run(void *job, struct err *err)
{
    const struct root_opening *o = job;

    return layer_root_isolate(o->path, o->is_unsynced, o->ret_fd, err);
}

/* This mounts an EROFS layer. */
static int open_root(const struct pull_layer *l, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = layer_fs_path(l->pull->opts->store->root, l->chain);
    struct root_opening opening = { .path = path, .is_unsynced = l->is_new, .ret_fd = ret_fd };

    if (fiber_run_on_worker(WORKER_DISK, root_opening_run, &opening, err) < 0)
        return err_wrap(err, "failed to extract layer");
    return 0;
}

static bool has_unfinished_tar_layer(const struct pull *p)
{
    for (size_t i = 0; i < p->layers_len; i++) {
        if (p->layers[i].chain && p->layers[i].state != LAYER_DONE)
            return true;
    }
    return false;
}

/* Works upwards: gives a layer the roots below it, waits until it is done, and opens its root for the next. */
static void supply_lower_layers(void *user)
{
    struct pull *p = user;
    size_t opened = 0;
    struct err err = ERR_INIT;

    for (struct pull_layer *l = p->layers; l < p->layers + p->layers_len; l++) {
        if (!l->chain)
            continue;
        l->below_fds = &p->root_fds[p->layers_len - opened];
        l->below_len = opened;
        if (l->unpacker)
            unpacker_set_below(l->unpacker, l->below_fds, l->below_len);

        if (fiber_event_wait(&l->done) < 0 || !has_unfinished_tar_layer(p))
            return;

        opened++;
        if (open_root(l, &p->root_fds[p->layers_len - opened], &err) < 0) {
            pull_fail(p, &err);
            return;
        }
    }
}

/* ---- scheduling ---- */

/* Returns an enum plan_state, or an error. */
static int plan_state_of(const struct pull_layer *l, struct err *err)
{
    struct store *s = l->pull->opts->store;

    if (l->state == LAYER_DONE)
        return PLAN_DONE;
    if (l->state != LAYER_WANTED)
        return l->state == LAYER_READING ? PLAN_READING : PLAN_WAITING;

    const enum store_layer state = store_check_layer(s, l->chain, err);
    if (state == STORE_LAYER_REFUSED)
        return err->code;
    if (state == STORE_LAYER_BUSY || (l->chain && s->format.probing))
        return PLAN_BLOCKED;
    return PLAN_STARTABLE;
}

static int start_layers(struct pull *p, struct err *err)
{
    AUTO(free) struct plan_layer *plan = xcalloc(p->layers_len + 1, sizeof(*plan));

    for (size_t i = 0; i < p->layers_len; i++) {
        const struct pull_layer *l = &p->layers[i];
        const int state = plan_state_of(l, err);

        if (state < 0)
            return state;
        plan[i] =
            (struct plan_layer){ .state = (enum plan_state)state, .is_tar = l->chain != NULL, .bytes = l->record.size };
    }

    for (;;) {
        const size_t next = pull_plan_next(plan, p->layers_len, p->opts->slots);

        if (next == p->layers_len)
            return 0;
        plan[next].state = PLAN_READING;
        pull_layer_start(&p->layers[next]);
    }
}

static bool all_layers_are_done(const struct pull *p)
{
    for (size_t i = 0; i < p->layers_len; i++) {
        if (p->layers[i].state != LAYER_DONE)
            return false;
    }
    return true;
}

int pull_get_layers(struct pull *p, struct err *err)
{
    int r = list_layers(p, err);
    if (r < 0)
        return r;
    pull_report_progress(p, true);
    p->root_opener = fiber_start(fiber_loop(), "lower layers", supply_lower_layers, p);

    while (!p->err.code && !all_layers_are_done(p)) {
        r = start_layers(p, err);
        if (r < 0)
            return r;
        r = store_wait(p->opts->store, err);
        if (r < 0)
            return r;
    }
    err_copy(err, &p->err);
    return p->err.code;
}

void pull_layers_done(struct pull *p)
{
    for (size_t i = 0; i < p->layers_len; i++) {
        fiber_cancel(p->layers[i].fiber);
        fiber_cancel(p->layers[i].download); /* The layer's fiber may wait for the disk before it can do that. */
    }
    (void)fiber_free(p->root_opener);
    for (size_t i = 0; i < p->layers_len; i++)
        (void)fiber_free(p->layers[i].fiber);

    for (size_t i = 0; i < p->layers_len; i++) {
        struct pull_layer *l = &p->layers[i];

        close_on_worker(fiber_loop(), p->root_fds[i]);
        discard_tree(fiber_loop(), l->blob_path);
        free(l->blob_path);
        free(l->source);
        free(l->chain);
    }
    free(p->layers);
    free(p->root_fds);
}
