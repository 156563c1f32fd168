/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_layer.c - one try to get one layer of a pull, in its own fiber.
 *
 * A tar layer streams from its source through a pipe into the unpacker. If the store has it on another base, the
 * unpacker copies it from there instead. Any other layer is written to a file.
 *
 * If the unpacker fails, the download still finishes, so that a wrong digest is reported as such. If ISA-L finds a gzip
 * layer invalid or the unpacker crashes, the layer is fetched once more and inflated with zlib. If the copy of a stored
 * layer fails, the layer is downloaded. If a helper stalls, the layer starts again from the bytes that are kept.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "pull_attempt.h"
#include "store/store_lookup.h"

enum { LAYER_RETRY = 1 }; /* The try has failed, but the pull has not. */

struct layer_download {
    struct pull_layer *layer;
    int sink_fd; /* The fetch takes it. It is -1 for a file. */
    struct fetch_result result;
    struct err err;
};

static struct store *store_of(const struct pull_layer *l)
{
    return l->pull->opts->store;
}

/* Other pulls may be waiting for the slot. */
static void layer_end_reading(struct pull_layer *l)
{
    if (l->state != LAYER_READING)
        return;
    l->state = LAYER_WAITING;
    l->pull->opts->slots->reading--;
    store_notify(store_of(l));
}

/* ---- the download ---- */

static void layer_on_progress(void *user, uint64_t bytes)
{
    struct pull_layer *l = user;

    l->bytes = bytes;
    pull_report_progress(l->pull, false);
}

static void layer_download(void *user)
{
    struct layer_download *d = user;
    struct pull_layer *l = d->layer;
    const struct pull *p = l->pull;
    AUTO(free) char *partial_path = pull_partial_path(p, &l->record);
    const struct fetch_opts opts = {
        .puller = p->opts->puller,
        .dir_fd = p->opts->dir_fd,
        .source = l->source,
        .path = l->blob_path,
        .sink_fd = d->sink_fd,
        .partial_path = partial_path,
        .first_source = l->first_source,
        .digest = l->record.digest,
        .size_bytes = l->record.size > 0 ? l->record.size : -1,
        .max_bytes = p->opts->limits->layer_bytes,
        .min_free_bytes = p->opts->limits->min_free_bytes,
        .on_progress = layer_on_progress,
        .user = l,
    };

    const int r = blob_fetch(&opts, &d->result, &d->err);
    layer_end_reading(l);
    if (d->result.has_partial && l->bytes > 0)
        p->retries->has_kept_bytes = true;
    if (r == 0 && l->record.size <= 0)
        l->record.size = (int64_t)l->bytes;

    if (l->unpacker && r == 0)
        unpacker_set_verified(l->unpacker);
    else if (l->unpacker)
        unpacker_cancel(l->unpacker);
}

/* ---- the unpacker ---- */

static int mount_new_root(void *path, struct err *err)
{
    AUTO(close) int fd = -1;

    return layer_root_isolate(path, true, &fd, err);
}

/* This fiber may outlive the pull. After an error, the container's start tries again. */
static void layer_mount_early(void *user)
{
    const struct pull_layer *l = user;
    AUTO(free) char *path = layer_fs_path(store_of(l)->root, l->chain);
    struct err ignored = ERR_INIT;

    (void)fiber_run_on_worker(WORKER_DISK, mount_new_root, path, &ignored);
}

/* copy_of may be NULL. */
static int layer_open_unpacker(struct pull_layer *l, const char *copy_of, int *ret_sink_fd, struct err *err)
{
    struct store *s = store_of(l);
    AUTO(free) char *temp_dir = store_temp_path(s, err);
    AUTO(free) char *final_dir = layer_dir_path(s->root, l->chain);
    int fds[2];

    if (!temp_dir)
        return err->code;
    if (pipe2(fds, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    AUTO(close) int in_fd = fds[0], sink_fd = fds[1];
    if (fcntl(sink_fd, F_SETFL, O_NONBLOCK) < 0)
        return err_errno(err, errno, "fcntl");

    const struct unpacker_opts opts = {
        .unpack_path = l->pull->opts->unpack_path,
        .limits = *l->pull->opts->limits,
        .memory = &s->unpack_memory,
        .image = l->pull,
        .in_fd = TAKE_FD(in_fd),
        .copy_of = copy_of,
        .format = s->format.chosen,
        .use_zlib = l->use_zlib,
        .temp_dir = temp_dir,
        .final_dir = final_dir,
        .diff_id = l->record.diff_id,
        .chain = l->chain,
    };
    const int r = unpacker_new(s->loop, &opts, &l->unpacker, err);
    if (r < 0)
        return r;

    if (l->below_fds)
        unpacker_set_below(l->unpacker, l->below_fds, l->below_len);
    *ret_sink_fd = TAKE_FD(sink_fd);
    return 0;
}

static int layer_unpack(struct pull_layer *l, struct unpacker_result *result, struct err *err)
{
    struct store *s = store_of(l);
    AUTO(free) char *fs = layer_fs_path(s->root, l->chain);

    const int r = unpacker_run(l->unpacker, result, err);
    l->unpacker = unpacker_free(l->unpacker);
    if (r < 0)
        return r;

    pull_hold_given(l->pull, fs, result->held_fd);
    l->is_new = true;
    l->record.is_erofs = result->is_erofs;
    l->record.disk_bytes = result->bytes;

    /* A container is about to need the top layer, so it is mounted while the index is written. */
    if (l->is_top && result->is_erofs)
        fiber_spawn(&s->fibers, s->loop, "layer mount", layer_mount_early, l);
    return 0;
}

/* ---- the ways to get a layer; each returns 0, LAYER_RETRY or an error ---- */

/* err has the unpacker's error, if that has failed. */
static int layer_handle_failure(struct pull_layer *l, const struct layer_download *d, struct plan_failure failure,
                                struct err *err)
{
    failure.fetch_code = d->err.code;
    failure.has_next_source = d->result.next_source > 0;

    switch (pull_plan_outcome(&failure)) {
    case PLAN_NEXT_SOURCE:
        l->first_source = d->result.next_source;
        return LAYER_RETRY;
    case PLAN_RETRY_WITH_ZLIB:
        l->use_zlib = true;
        return LAYER_RETRY;
    case PLAN_REPORT_FETCH:
        err_copy(err, &d->err);
        return err_wrap(err, "failed to copy");
    case PLAN_REPORT_UNPACK:
        break;
    }
    return pull_retries_stall(l->pull->retries, err) ? LAYER_RETRY : err->code;
}

static int layer_download_and_unpack(struct pull_layer *l, struct err *err)
{
    struct layer_download d = { .layer = l };
    struct unpacker_result unpacked;

    if (layer_open_unpacker(l, NULL, &d.sink_fd, err) < 0)
        return err_wrap(err, "failed to extract layer");

    AUTO(fiber_free) struct fiber *download = fiber_start(fiber_loop(), "layer download", layer_download, &d);
    l->download = download;
    const int r = layer_unpack(l, &unpacked, err);
    l->download = NULL;
    if (r == 0)
        return 0;

    const struct plan_failure failure = {
        .unpack_code = r,
        .unpack_ended_first = !fiber_is_done(download),
        .may_retry_with_zlib = unpacked.retry_with_zlib,
    };
    if (!pull_plan_needs_digest(r))
        fiber_cancel(download);
    if (fiber_join(download) < 0)
        return fiber_check_cancelled(err);
    return layer_handle_failure(l, &d, failure, err);
}

static int layer_download_to_file(struct pull_layer *l, struct err *err)
{
    struct layer_download d = { .layer = l, .sink_fd = -1 };

    discard_tree(fiber_loop(), l->blob_path);
    free(l->blob_path);
    l->blob_path = store_temp_path(store_of(l), &d.err);
    if (l->blob_path)
        layer_download(&d);
    if (!d.err.code)
        return 0;
    return layer_handle_failure(l, &d, (struct plan_failure){ .unpack_code = 0 }, err);
}

/* If the copy is not at fault for a failure, the download that follows reports the same error. */
static int layer_copy_twin(struct pull_layer *l, const char *twin_dir, struct err *err)
{
    struct unpacker_result unpacked;
    int sink_fd = -1;

    l->must_fetch = true;
    layer_end_reading(l);
    if (layer_open_unpacker(l, twin_dir, &sink_fd, err) < 0)
        return LAYER_RETRY;
    cleanup_close(&sink_fd);
    unpacker_set_verified(l->unpacker);
    return layer_unpack(l, &unpacked, err) < 0 ? LAYER_RETRY : 0;
}

static int layer_use_stored(struct pull_layer *l, const struct store_lookup_result *found)
{
    l->record.is_erofs = found->is_erofs;
    l->record.disk_bytes = found->disk_bytes;
    if (found->archive_bytes)
        l->record.size = found->archive_bytes;
    return 0;
}

static int layer_get(struct pull_layer *l, struct err *err)
{
    struct pull *p = l->pull;
    AUTO(store_lookup_result_done) struct store_lookup_result found = { .held_path = NULL };
    const struct store_lookup_opts lookup = {
        .layer = &l->record,
        .wants_twin = p->opts->puller && !l->must_fetch,
        .archive_fd = p->opts->dir_fd,
        .archive_path = p->opts->parts ? l->source : NULL,
    };

    const int r = store_lookup(store_of(l), &lookup, &found, err);
    if (r < 0)
        return r;
    if (found.held_path)
        strv_push(&p->held, found.held_path);

    if (found.twin_dir)
        return layer_copy_twin(l, found.twin_dir, err);
    if (found.held_path)
        return layer_use_stored(l, &found);
    if (p->module_copy) {
        l->blob_path = TAKE_PTR(p->module_copy);
        return 0;
    }
    if (l->chain)
        return layer_download_and_unpack(l, err);
    return layer_download_to_file(l, err);
}

/* ---- the fiber ---- */

static void layer_run(void *user)
{
    struct pull_layer *l = user;
    struct err err = ERR_INIT;

    const int r = layer_get(l, &err);

    layer_end_reading(l);
    l->pull->opts->slots->running--;
    l->state = r == 0 ? LAYER_DONE : LAYER_WANTED;
    l->bytes = 0;
    if (l->chain)
        store_layer_ended(store_of(l), l->chain);
    store_notify(store_of(l));

    if (r < 0)
        pull_fail(l->pull, &err);
    if (r == 0) {
        fiber_event_set(&l->done);
        pull_report_progress(l->pull, true);
    }
}

/* The slots and the chain ID are taken here, so that the next decision of any pull sees them. */
void pull_layer_start(struct pull_layer *l)
{
    l->state = LAYER_READING;
    l->pull->opts->slots->running++;
    l->pull->opts->slots->reading++;
    if (l->chain)
        store_layer_making(store_of(l), l->chain);

    (void)fiber_free(l->fiber); /* It has ended. */
    l->fiber = fiber_start(fiber_loop(), "image layer", layer_run, l);
}
