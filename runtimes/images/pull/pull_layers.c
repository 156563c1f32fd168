/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "partial/partial.h"
#include "pull.h"

#define PROGRESS_EVERY_MS 100

void pull_report(struct pull *p, bool now)
{
    struct rt_pull_progress progress = { .layers_total = (unsigned)p->layers_len };
    int64_t ms = clock_boot_ms();
    if (!p->on_progress || p->aborted || (!now && ms - p->progress_ms < PROGRESS_EVERY_MS))
        return;
    p->progress_ms = ms;
    for (size_t i = 0; i < p->layers_len; i++) {
        const struct pull_layer *l = &p->layers[i];
        progress.bytes_total += (uint64_t)(l->record.size > 0 ? l->record.size : 0);
        progress.bytes_done += l->state == LAYER_DONE && l->record.size > 0 ? (uint64_t)l->record.size : l->bytes;
        progress.layers_done += l->state == LAYER_DONE;
    }
    p->on_progress(p->user, &progress);
}

/* ---- making the list ---- */

char *pull_blob_source(const struct pull *p, const char *digest)
{
    return p->opts.puller ? xasprintf("blobs/%s", digest) : xasprintf("blobs/%.6s/%s", digest, digest_hex(digest));
}

char *pull_partial_path(const struct pull *p, const struct image_layer_record *layer)
{
    if (!p->opts.puller || p->partials != PARTIALS_USED || layer->size < PARTIAL_MIN_BYTES)
        return NULL;
    return partial_path(p->opts.store->root, p->opts.name, layer->digest);
}

static void fill_layer(struct pull *p, size_t i, const char **chain_below)
{
    struct pull_layer *l = &p->layers[i];
    char chain[DIGEST_TEXT_MAX];
    bool tar = true;
    l->pull = p;
    l->root_fd = -1;
    if (p->opts.parts) {
        l->source = xstrdup(p->opts.parts->layers[i]);
        l->record.media_type = "application/vnd.docker.image.rootfs.diff.tar";
        l->record.size = -1;
    } else {
        const struct image_descriptor *d = &p->manifest.layers.items[i];
        l->source = pull_blob_source(p, d->digest);
        l->record = (struct image_layer_record){ .media_type = d->media_type, .digest = d->digest, .size = d->size };
        tar = manifest_is_tar_layer(d);
    }
    if (!p->is_image || !tar)
        return;
    l->record.diff_id = p->opts.parts ? p->spec.rootfs.diff_ids.items[i] : manifest_diff_id(&p->manifest, &p->spec, i);
    manifest_chain(*chain_below, l->record.diff_id, chain);
    l->chain = xstrdup(chain);
    l->record.chain = *chain_below = l->chain;
}

int pull_layers_init(struct pull *p, struct err *err)
{
    const char *below = NULL;
    size_t n = p->opts.parts ? p->opts.parts->layers_len : p->manifest.layers.len;
    size_t stacked = p->opts.parts ? n : 0;
    for (size_t i = 0; p->is_image && !p->opts.parts && i < n; i++)
        stacked += manifest_is_tar_layer(&p->manifest.layers.items[i]);
    if (stacked > LIMIT_IMAGE_LAYERS)
        return err_set(err, -E2BIG, "the image has %zu layers, but the kernel's overlayfs stacks at most %d", stacked,
                       LIMIT_IMAGE_LAYERS);
    p->layers_len = n;
    p->layers = xcalloc(n ? n : 1, sizeof(*p->layers));
    for (size_t i = 0; i < n; i++)
        fill_layer(p, i, &below);
    for (size_t i = 0; i < n; i++)
        p->layers[i].is_top = below && p->layers[i].chain == below;
    return 0;
}

/* ---- all of them ---- */

static enum plan_state state_of_wanted(const struct pull_layer *l)
{
    struct store *s = l->pull->opts.store;
    struct err err = ERR_INIT;
    const enum store_layer state = store_check_layer(s, l->chain, &err);
    if (state == STORE_LAYER_REFUSED)
        pull_fail(l->pull, &err);
    if (state != STORE_LAYER_READY || (l->chain && s->format.probing))
        return PLAN_BLOCKED;
    return PLAN_STARTABLE;
}

static void start_layers(struct pull *p)
{
    AUTO(free) struct plan_layer *plan = xcalloc(p->layers_len + 1, sizeof(*plan));
    for (size_t i = 0; i < p->layers_len && !p->err.code; i++) {
        struct pull_layer *l = &p->layers[i];
        plan[i] = (struct plan_layer){ .state = PLAN_DONE, .is_tar = l->chain != NULL, .bytes = l->record.size };
        if (l->state == LAYER_WANTED)
            plan[i].state = state_of_wanted(l);
        else if (l->state == LAYER_RUNNING)
            plan[i].state = l->fetching ? PLAN_READING : PLAN_WAITING;
    }
    while (!p->err.code) {
        const size_t next = pull_plan_next(plan, p->layers_len, p->opts.slots);
        if (next == p->layers_len)
            return;
        plan[next].state = PLAN_READING;
        pull_layer_start(&p->layers[next]);
    }
}

/* Opens the roots of the finished layers, one at a time from the lowest, and gives them to the first unfinished one. */
static void supply_below(struct pull *p, struct pull_layer *unfinished)
{
    AUTO(free) int *fds = xcalloc(p->layers_len, sizeof(*fds));
    size_t first = p->layers_len;
    for (struct pull_layer *l = p->layers; l < unfinished; l++) {
        if (!l->chain)
            continue;
        if (l->root_fd < 0 && !l->opening)
            pull_layer_open_root(l);
        if (l->root_fd < 0)
            return;
        fds[--first] = l->root_fd;
    }
    if (unfinished->unpacking && !TAKE(unfinished->has_below, true))
        layer_set_below(&unfinished->unpack, fds + first, p->layers_len - first);
}

bool pull_layers_advance(struct pull *p)
{
    struct pull_layer *unfinished = NULL;
    bool all_done = true;
    start_layers(p);
    for (size_t i = p->layers_len; i-- > 0;) {
        struct pull_layer *l = &p->layers[i];
        all_done = all_done && l->state == LAYER_DONE;
        if (l->chain && l->state != LAYER_DONE)
            unfinished = l;
    }
    if (unfinished && !p->err.code)
        supply_below(p, unfinished);
    return all_done && !p->err.code;
}

bool pull_layers_stop(struct pull *p)
{
    bool all = true;
    for (size_t i = 0; i < p->layers_len; i++) {
        pull_layer_stop(&p->layers[i]);
        all = all && p->layers[i].state != LAYER_RUNNING;
    }
    return all;
}

/* The upper layers go first, because their unpackers use the roots of the lower ones. */
void pull_layers_free(struct pull *p)
{
    while (p->layers_len > 0)
        pull_layer_done(&p->layers[--p->layers_len]);
    free(TAKE_PTR(p->layers));
}
