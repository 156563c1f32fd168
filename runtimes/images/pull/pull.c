/* SPDX-License-Identifier: Apache-2.0 */
/* pull.c - the steps of a pull, and its retries. */
#include <errno.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "partial/partial.h"
#include "pull_attempt.h"

#define STALLS_MAX 3

static bool is_full_disk(int code)
{
    return code == -ENOSPC || code == -EDQUOT;
}

void pull_hold_given(struct pull *p, const char *path, int fd)
{
    store_hold_given(p->opts->store, path, fd);
    strv_push(&p->held, path);
}

char *pull_blob_source(const struct pull *p, const char *digest)
{
    return p->opts->puller ? xasprintf("blobs/%s", digest) : xasprintf("blobs/%.6s/%s", digest, digest_hex(digest));
}

/* ---- partial downloads ---- */

char *pull_partial_path(const struct pull *p, const struct image_layer_record *layer)
{
    if (!p->opts->puller || p->retries->avoids_partials || layer->size < PARTIAL_MIN_BYTES)
        return NULL;
    return partial_path(p->opts->store->root, p->opts->name, layer->digest);
}

static int remove_partial_files(void *paths, struct err *err)
{
    int result = 0;

    (void)err;
    for (char **path = paths; *path; path++) {
        const int r = partial_remove_if_unused(*path);

        if (r < 0 && r != -ENOENT && r != -EBUSY)
            result = r;
    }
    return result;
}

/* The downloads stay until the image is stored, because a process that starts removes the finished layers of unfinished
 * images. This fiber outlives the pull. */
static void pull_remove_partials(void *user)
{
    const struct pull *p = user;
    struct store *s = p->opts->store;
    AUTO(strv_free) char **paths = strv_new();

    for (size_t i = 0; i < p->layers_len; i++) {
        AUTO(free) char *path = pull_partial_path(p, &p->layers[i].record);

        if (path)
            strv_push(&paths, path);
    }
    if (paths[0] && fiber_run_on_worker(WORKER_DISK, remove_partial_files, paths, NULL) < 0)
        store_collect(s); /* It removes the downloads of stored images too, and is retried. */
}

/* ---- one attempt ---- */

static int pull_wait_for_scratch(const struct pull_opts *opts, struct err *err)
{
    struct store *s = opts->store;

    if (s->scratch)
        return 0;
    const int r = store_refresh(s, err);
    if (r < 0 || s->scratch)
        return r;

    if (!opts->file && s->images.len > 0) /* A pull that finds its image in the store needs none. */
        return 0;
    err_copy(err, &s->scratch_err);
    return err->code;
}

static int pull_steps(struct pull *p, struct stored_image **ret, struct err *err)
{
    struct store *s = p->opts->store;

    int r = pull_wait_for_scratch(p->opts, err);
    if (r < 0)
        return r;
    if (!p->opts->file)
        store_format_probe(s); /* The trial runs while the manifest is fetched. */

    r = pull_get_manifest(p, err);
    if (r < 0)
        return r;

    r = pull_reuse_image(p, ret, err);
    if (r != PULL_NOT_STORED)
        return r;

    r = pull_get_config(p, err);
    if (r < 0)
        return r;

    r = pull_get_layers(p, err);
    if (r < 0)
        return r;

    r = pull_record_image(p, ret, err);
    if (r < 0)
        return r;

    fiber_spawn(&s->fibers, s->loop, "partial downloads", pull_remove_partials, p);
    return 0;
}

static int pull_attempt(const struct pull_opts *opts, struct pull_retries *retries, struct stored_image **ret,
                        struct err *err)
{
    struct pull p = { .opts = opts, .retries = retries, .held = strv_new() };
    const int r = pull_steps(&p, ret, err);

    pull_layers_done(&p);
    pull_documents_done(&p.docs);
    discard_tree(opts->store->loop, p.module_copy);
    free(p.module_copy);

    /* What a failed attempt has stored is of use to the next one, unless the disk is full. */
    for (char **path = p.held; *path; path++) {
        if (r < 0 && !is_full_disk(r))
            store_release_later(opts->store, *path);
        else
            store_release(opts->store, *path);
    }
    store_release_indexed(opts->store);
    (void)strv_free(p.held);
    return r;
}

/* ---- retries ---- */

bool pull_retries_stall(struct pull_retries *retries, const struct err *err)
{
    if (err->code != -ETIME || retries->stalls == STALLS_MAX)
        return false;
    retries->stalls++;
    log_warn("images", "a helper has stalled, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
    return true;
}

/* After a full disk, all partial downloads go, once. Returns whether that has freed space. The pull's own file may be
 * gone already, because a file that meets the full disk removes itself. */
static bool pull_free_space(const struct pull_opts *opts, struct pull_retries *retries)
{
    if (!opts->puller || retries->avoids_partials)
        return false;
    retries->avoids_partials = true;
    return partials_discard(opts->store->root) || retries->has_kept_bytes;
}

/* As with the kubelet, the next credential gets a new attempt, whatever has failed. Finished layers are reused. */
static bool pull_prepare_retry(const struct pull_opts *opts, struct pull_retries *retries, const struct err *err,
                               struct err *first_err)
{
    if (is_full_disk(err->code))
        return pull_free_space(opts, retries) && !fiber_is_cancelled();
    if (fiber_is_cancelled())
        return false;
    if (pull_retries_stall(retries, err))
        return true;
    if (!opts->puller || !puller_may_retry(opts->puller))
        return false;

    puller_prepare_retry(opts->puller);
    if (!first_err->code)
        *first_err = *err;
    return true;
}

int pull_image(const struct pull_opts *opts, struct stored_image **ret, struct err *err)
{
    struct pull_retries retries = { .stalls = 0 };
    struct err first_err = ERR_INIT;

    do {
        err_clear(err);
        retries.has_kept_bytes = false;
        if (pull_attempt(opts, &retries, ret, err) == 0)
            return 0;
    } while (pull_prepare_retry(opts, &retries, err, &first_err));

    if (is_full_disk(err->code))
        store_collect(opts->store); /* What has come so far would only take space. */
    if (first_err.code && !str_eq(err->msg, first_err.msg))
        (void)err_wrap(err, "%.400s; then", first_err.msg);
    if (err->code == -ETIME)
        err->code = -ETIMEDOUT;
    return err_reason_default(err, "ErrImagePull");
}
