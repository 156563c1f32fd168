/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_layer.c - runs one layer of a pull.
 *
 * If the unpacker fails, the download still finishes, so that a wrong digest is reported as such. If ISA-L finds a gzip
 * layer invalid or the unpacker crashes, the layer is fetched once more and inflated with zlib. If the copy of a stored
 * layer fails, the layer is downloaded. If a helper stalls, the layer starts again from the bytes that are kept.
 */
#include "pull_layer.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "bundle/layers.h"
#include "pull.h"

static struct store *store_of(const struct pull_layer *l)
{
    return l->pull->opts.store;
}

/* ---- the root directory ---- */

struct root_opening {
    struct work work;
    struct pull_layer *layer; /* It is NULL if the descriptor is not wanted. */
    struct loop *loop;
    const char *path;
    bool unsynced;
    int fd;
};

static int run_open_root(void *request, struct err *err)
{
    struct root_opening *r = request;
    return layer_root_isolate(r->path, r->unsynced, &r->fd, err);
}

static void on_root_opened(void *user, const struct err *err)
{
    struct root_opening *r = user;
    struct pull_layer *l = r->layer;
    if (!l) {
        close_on_worker(r->loop, r->fd);
        return;
    }
    l->opening = NULL;
    l->root_fd = r->fd;
    if (err)
        pull_fail_in(l->pull, err, "failed to extract layer");
    pull_advance(l->pull);
}

static struct root_opening *start_opening(const struct pull_layer *l)
{
    struct root_opening *r = work_new(sizeof(*r));
    AUTO(free) char *path = layer_fs_path(store_of(l)->root, l->chain);
    r->loop = store_of(l)->loop;
    r->path = arena_strdup(r->work.arena, path);
    r->unsynced = l->unpacked;
    r->fd = -1;
    work_start(&r->work, r->loop, WORKER_DISK, run_open_root, on_root_opened, r);
    return r;
}

void pull_layer_open_root(struct pull_layer *l)
{
    l->opening = start_opening(l);
    l->opening->layer = l;
}

/* ---- the end of an attempt ---- */

static void stop_fetching(struct pull_layer *l)
{
    l->lookup = store_lookup_cancel(l->lookup);
    fetch_cancel(&l->fetch);
    if (!l->fetching)
        return;
    l->fetching = false;
    l->pull->opts.slots->reading--;
}

static void release_layer(struct pull_layer *l, enum pull_layer_state state)
{
    struct store *s = store_of(l);
    l->bytes = 0;
    l->state = state;
    l->pull->opts.slots->running--;
    if (l->chain)
        store_layer_ended(s, l->chain);
}

static void handle_failure(struct pull_layer *l)
{
    if (l->copying) { /* If the copy is not at fault, the fetch reports the same error. */
        l->must_fetch = true;
        return;
    }
    l->failure.fetch_code = l->fetch_err.code;
    l->failure.unpack_code = l->unpack_err.code;
    switch (pull_plan_outcome(&l->failure)) {
    case PLAN_NEXT_SOURCE:
        break;
    case PLAN_RETRY_WITH_ZLIB:
        l->use_zlib = true;
        break;
    case PLAN_REPORT_FETCH:
        pull_fail_in(l->pull, &l->fetch_err, "failed to copy");
        break;
    case PLAN_REPORT_UNPACK:
        if (!pull_retries_stall(l->pull, &l->unpack_err))
            pull_fail(l->pull, &l->unpack_err);
        break;
    }
}

/* Other pulls may be waiting for a slot or for this layer, so all of them advance. */
static void settle(struct pull_layer *l)
{
    if (!l->fetching && !l->unpacking) {
        const bool failed = l->fetch_err.code || l->unpack_err.code;
        release_layer(l, failed ? LAYER_WANTED : LAYER_DONE);
        if (failed)
            handle_failure(l);
        else
            pull_report(l->pull, true);
    }
    pull_advance(l->pull);
    store_notify(store_of(l));
}

static void on_fetch_progress(struct fetch *f, uint64_t bytes)
{
    struct pull_layer *l = container_of(f, struct pull_layer, fetch);
    l->bytes = bytes;
    if (f->has_partial)
        l->pull->has_kept_bytes = true;
    pull_report(l->pull, false);
}

static void on_fetched(struct fetch *f, const struct err *err)
{
    struct pull_layer *l = container_of(f, struct pull_layer, fetch);
    l->fetching = false;
    l->pull->opts.slots->reading--;
    if (err) {
        err_copy(&l->fetch_err, err);
        l->failure.has_next_source = f->next_source > 0;
        l->first_source = f->next_source ? f->next_source : l->first_source;
        if (l->unpacking && err->code != -EPIPE) /* After EPIPE, the unpacker has exited and its error follows. */
            layer_cancel(&l->unpack);
    } else {
        if (l->record.size <= 0)
            l->record.size = (int64_t)l->bytes;
        if (l->unpacking)
            layer_verified(&l->unpack);
    }
    settle(l);
}

static void take_unpacked(struct pull_layer *l)
{
    struct store *s = store_of(l);
    AUTO(free) char *fs = layer_fs_path(s->root, l->chain);
    pull_hold_given(l->pull, fs, TAKE_FD(l->unpack.held_fd));
    l->unpacked = true;
    l->record.is_erofs = l->unpack.is_erofs;
    l->record.disk_bytes = l->unpack.bytes;
    /* A container is about to need the top layer, so it is mounted while the index is written. */
    if (l->is_top && l->record.is_erofs)
        (void)start_opening(l);
}

static void on_unpacked(struct layer *unpack, const struct err *err)
{
    struct pull_layer *l = container_of(unpack, struct pull_layer, unpack);
    l->unpacking = false;
    if (err) {
        err_copy(&l->unpack_err, err);
        l->failure.unpack_ended_first = l->fetching;
        l->failure.may_retry_with_zlib = unpack->retry_with_zlib && !l->use_zlib;
        if (!pull_plan_needs_digest(err->code))
            stop_fetching(l);
    } else {
        take_unpacked(l);
    }
    settle(l);
}

/* ---- the start of an attempt ---- */

static int start_unpacker_on_pipe(struct pull_layer *l, const char *copy_of, int *ret_sink_fd, struct err *err)
{
    struct store *s = store_of(l);
    AUTO(free) char *temp = store_temp_path(s, err);
    AUTO(free) char *final = layer_dir_path(s->root, l->chain);
    int fds[2];
    if (!temp)
        return err->code;
    if (pipe2(fds, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    AUTO(close) int in_fd = fds[0], sink_fd = fds[1];
    if (fcntl(sink_fd, F_SETFL, O_NONBLOCK) < 0)
        return err_errno(err, errno, "fcntl");
    const struct layer_opts opts = {
        .loop = s->loop,
        .unpack_path = l->pull->opts.unpack_path,
        .limits = *l->pull->opts.limits,
        .memory = &s->unpack_memory,
        .image = l->pull,
        .in_fd = in_fd,
        .copy_of = copy_of,
        .format = s->format.chosen,
        .use_zlib = l->use_zlib,
        .temp_dir = temp,
        .final_dir = final,
        .diff_id = l->record.diff_id,
        .chain = l->chain,
    };
    const int rc = layer_start(&l->unpack, &opts, on_unpacked, err);
    if (rc < 0)
        return rc;
    l->unpacking = true;
    *ret_sink_fd = TAKE_FD(sink_fd);
    return 0;
}

static int start_fetch(struct pull_layer *l, int sink_fd, struct err *err)
{
    const struct pull *p = l->pull;
    if (!l->chain) {
        discard_tree(p->opts.store->loop, l->blob_path);
        free(l->blob_path);
        l->blob_path = store_temp_path(p->opts.store, err);
        if (!l->blob_path)
            return err->code;
    }
    AUTO(free) char *partial_path = pull_partial_path(p, &l->record);
    const struct fetch_opts opts = {
        .loop = p->opts.store->loop,
        .puller = p->opts.puller,
        .dir_fd = p->opts.dir_fd,
        .source = l->source,
        .path = l->blob_path,
        .sink_fd = sink_fd,
        .partial_path = partial_path,
        .first_source = l->first_source,
        .digest = l->record.digest,
        .size_bytes = l->record.size > 0 ? l->record.size : -1,
        .max_bytes = p->opts.limits->layer_bytes,
        .min_free_bytes = p->opts.limits->min_free_bytes,
    };
    const int rc = fetch_start(&l->fetch, &opts, on_fetch_progress, on_fetched, err);
    if (rc < 0)
        return rc;
    l->fetching = true;
    p->opts.slots->reading++;
    return 0;
}

/* twin is the directory of the same layer on another base, or NULL. */
static void create_layer(struct pull_layer *l, const char *twin)
{
    int sink_fd = -1;
    l->copying = twin != NULL;
    const int rc = l->chain ? start_unpacker_on_pipe(l, twin, &sink_fd, &l->unpack_err) : 0;
    if (rc < 0) {
        (void)err_wrap(&l->unpack_err, "failed to extract layer");
        settle(l);
    } else if (twin) {
        cleanup_close(&sink_fd);
        layer_verified(&l->unpack);
        settle(l); /* Its slot for reading is free. */
    } else if (start_fetch(l, sink_fd, &l->fetch_err) < 0) {
        if (l->unpacking)
            layer_cancel(&l->unpack);
        settle(l);
    } else {
        pull_advance(l->pull); /* The lower layers may be there already. */
    }
}

static void use_stored(struct pull_layer *l, const struct store_lookup_result *found)
{
    strv_push(&l->pull->held, found->held_path);
    l->record.is_erofs = found->is_erofs;
    l->record.disk_bytes = found->disk_bytes;
    if (found->archive_bytes)
        l->record.size = found->archive_bytes;
}

static void on_looked_up(void *user, const struct err *err, const struct store_lookup_result *found)
{
    struct pull_layer *l = user;
    struct pull *p = l->pull;
    l->lookup = NULL;
    stop_fetching(l);
    if (err) {
        err_copy(&l->unpack_err, err);
    } else if (found->held_path) {
        use_stored(l, found);
    } else if (p->copy) { /* The copy of a file of this node is the image's only layer. */
        l->blob_path = TAKE_PTR(p->copy);
    } else {
        if (found->twin_path)
            strv_push(&p->held, found->twin_path);
        create_layer(l, found->twin_dir);
        return;
    }
    settle(l);
}

void pull_layer_start(struct pull_layer *l)
{
    const struct pull *p = l->pull;
    const struct store_lookup_opts opts = {
        .layer = &l->record,
        .wants_twin = p->opts.puller && !l->must_fetch,
        .archive_fd = p->opts.dir_fd,
        .archive_path = p->opts.parts ? l->source : NULL,
    };
    fetch_cancel(&l->fetch); /* This frees an earlier attempt. */
    err_clear(&l->fetch_err);
    err_clear(&l->unpack_err);
    l->failure = (struct plan_failure){ .fetch_code = 0 };
    l->has_below = false;
    l->copying = false;
    l->fetching = true;
    l->state = LAYER_RUNNING;
    p->opts.slots->running++;
    p->opts.slots->reading++;
    if (l->chain)
        store_layer_making(p->opts.store, l->chain);
    l->lookup = store_lookup_start(p->opts.store, &opts, on_looked_up, l);
}

void pull_layer_stop(struct pull_layer *l)
{
    if (l->state != LAYER_RUNNING)
        return;
    if (l->unpacking)
        layer_cancel(&l->unpack);
    if (!l->fetching)
        return;
    stop_fetching(l);
    (void)err_set(&l->fetch_err, -ECANCELED, "cancelled");
    settle(l);
}

void pull_layer_done(struct pull_layer *l)
{
    struct loop *loop = store_of(l)->loop;
    if (l->opening)
        l->opening->layer = NULL;
    stop_fetching(l);
    layer_abort(&l->unpack);
    if (l->state == LAYER_RUNNING)
        release_layer(l, LAYER_WANTED);
    close_on_worker(loop, l->root_fd);
    discard_tree(loop, l->blob_path);
    free(l->blob_path);
    free(l->source);
    free(l->chain);
}
