/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull.c - runs the attempts of one pull, and records its image.
 */
#include "pull.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/work.h"
#include "images/access.h"
#include "partial/partial.h"

#define STALLS_MAX 3

void pull_advance(struct pull *p)
{
    loop_defer_start(&p->defer);
}

void pull_fail(struct pull *p, const struct err *err)
{
    if (!p->err.code)
        err_copy(&p->err, err);
    pull_advance(p);
}

void pull_fail_in(struct pull *p, const struct err *failed, const char *step)
{
    struct err err;
    err_copy(&err, failed);
    (void)err_wrap(&err, "%s", step);
    pull_fail(p, &err);
}

bool pull_retries_stall(struct pull *p, const struct err *err)
{
    if (err->code != -ETIME || p->stalls == STALLS_MAX)
        return false;
    p->stalls++;
    log_warn("images", "a helper has stalled, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
    return true;
}

void pull_cancel(struct pull *p)
{
    struct err err = ERR_INIT;
    (void)err_set(&err, -ECANCELED, "cancelled");
    p->cancelled = true;
    pull_fail(p, &err);
}

void pull_hold_given(struct pull *p, const char *path, int fd)
{
    store_hold_given(p->opts.store, path, fd);
    strv_push(&p->held, path);
}

static void pull_free_attempt(struct pull *p)
{
    /* What has come for a pull that failed is worth something to the next attempt, unless the disk is full. */
    bool keep = p->err.code && p->err.code != -ENOSPC && p->err.code != -EDQUOT;
    pull_documents_stop(p);
    works_forget(&p->discarding);
    pull_layers_free(p); /* It can run the loop, whose callbacks may call pull_advance(). */
    loop_defer_stop(&p->defer);
    for (char **path = p->held; *path; path++)
        keep ? store_release_later(p->opts.store, *path) : store_release(p->opts.store, *path);
    store_release_indexed(p->opts.store);
    (void)strv_free(p->held);
    for (size_t i = 0; i < p->blobs_len; i++) {
        (void)close(p->blobs[i].fd);
        free(p->blobs[i].path);
    }
    free(p->blobs);
    (void)stored_image_unref(p->same);
    (void)stored_image_unref(p->result);
    for (size_t i = 0; i < p->indexes_len; i++) {
        buf_done(&p->indexes[i].data);
        buf_done(&p->indexes[i].fields);
    }
    buf_done(&p->manifest_data);
    buf_done(&p->manifest_fields);
    buf_done(&p->config_data);
    buf_done(&p->config_fields);
    (void)arena_unref(p->manifest_arena);
    (void)arena_unref(p->config_arena);
}

static void pull_free(struct pull *p)
{
    pull_free_attempt(p);
    (void)puller_free(p->opts.puller);
    (void)arena_unref(p->arena);
    (void)strv_free(p->tags);
    free(p);
}

void pull_abort(struct pull *p)
{
    p->aborted = true; /* waiting turns the loop, on which it would come to its ordinary end */
    if (p->committing)
        worker_drain(p->opts.store->loop);
    pull_free(p);
}

/* ---- writing down ---- */

static void commit_done(void *user, const struct err *err)
{
    struct pull *p = user;
    p->committing = false;
    p->ended = !err;
    if (err)
        pull_fail(p, err);
    pull_advance(p);
}

static struct stored_image *make_result(struct pull *p)
{
    AUTO(strv_free) char **digests = strv_new();
    AUTO(free) struct image_layer_record *layers = xcalloc(p->layers_len + 1, sizeof(*layers));
    /* The configuration names an image as long as it says what is in it. Artifacts share an empty one,
     * and of a layer that is no tar archive its diff ids prove nothing. */
    bool by_config = p->is_image && (p->opts.parts || manifest_only_tar_layers(&p->manifest));
    if (p->opts.name && p->top_digest[0])
        strv_pushf(&digests, "%s@%s", p->opts.name, p->top_digest);
    if (p->same)
        return stored_image_renamed(p->same, p->tags, digests, p->same->record.unsynced_boot);
    struct image_record record = {
        .id = by_config ? p->config_digest : p->manifest_digest,
        .config_digest = p->config_digest,
        .manifest_digest = p->manifest_digest[0] ? p->manifest_digest : NULL,
        .tags = { (const char *const *)p->tags, strv_len(p->tags) },
        .digests = { (const char *const *)digests, strv_len(digests) },
        .size = (int64_t)(p->manifest_data.len + p->config_data.len),
        .layers = { layers, p->layers_len },
        .unsynced_boot = clock_boot_id(),
    };
    if (!p->is_image)
        record.artifact_type = str_or(p->manifest.artifact_type, str_or(p->manifest.config->media_type, "unknown"));
    for (size_t i = 0; i < p->layers_len; i++) {
        layers[i] = p->layers[i].record;
        if (layers[i].size > 0)
            record.size += layers[i].size;
    }
    return stored_image_new(p->opts.store->root, &record, p->opts.parts ? NULL : &p->manifest,
                            p->is_image ? &p->spec : NULL);
}

/* A registry or mirror that asks for no credential proves nothing about other pods. As with the kubelet, the pull
 * then counts for the credential that it would have used. */
static char **earned_grants(const struct pull *p)
{
    if (!p->opts.for_pod || !p->opts.puller)
        return strv_new();
    const struct rt_auth *accepted = puller_accepted_auth(p->opts.puller);
    return rt_access_grants_of_pull(p->opts.name, accepted ? accepted : p->opts.first_auth);
}

static void blobs_written(struct worker_job *job)
{
    struct pull *p = container_of(job, struct pull, write_job);
    p->committing = false;
    for (size_t i = 0; i < p->blobs_len; i++) {
        pull_hold_given(p, p->blobs[i].path, p->blobs[i].fd);
        free(p->blobs[i].path);
    }
    p->blobs_len = 0;
    if (p->write_err.code) {
        pull_fail(p, &p->write_err);
        return;
    }
    if (p->err.code) {
        pull_advance(p);
        return;
    }
    if (TAKE(p->same_is_gone, false)) {
        (void)stored_image_unref(TAKE_PTR(p->same));
        pull_documents_continue(p);
        return;
    }
    AUTO(strv_free) char **grants = earned_grants(p);
    p->result = stored_image_granted(make_result(p), grants);
    p->committing = true;
    store_add(p->opts.store, stored_image_ref(p->result), commit_done, p);
}

static int hold_written(struct pull *p, char *path /* taken */, struct err *err)
{
    int fd = -1;
    int rc = file_hold(path, false, &fd);
    if (rc < 0) {
        (void)err_errno(err, -rc, "lock %s", path);
        free(path);
        return rc;
    }
    p->blobs = xgrow(p->blobs, &p->blobs_cap, p->blobs_len + 1, sizeof(*p->blobs));
    p->blobs[p->blobs_len++] = (struct pull_blob){ path, fd };
    return 0;
}

static int write_document(struct pull *p, const char *digest, const struct buf *data, enum fields_kind kind,
                          const struct buf *fields, struct err *err)
{
    AUTO(free) char *path = blob_file_path(p->opts.store->root, digest);
    AUTO(buf_done) struct buf there = BUF_INIT(LIMIT_IMAGE_CONFIG_BYTES);
    effect("image.blob");
    int rc = 0;
    if (file_read(AT_FDCWD, path, &there, NULL) < 0 || !digest_matches(digest, buf_str(&there), there.len))
        rc = file_write_atomic(AT_FDCWD, path, buf_str(data), data->len, 0600, 0, err);
    if (rc < 0)
        return rc;
    if (fields->len > 0)
        fields_save(p->opts.store->root, kind, digest, fields);
    return hold_written(p, TAKE_PTR(path), err);
}

/* Returns false if a part has been removed meanwhile. */
static bool hold_image(struct pull *p, const struct image_record *r)
{
    const char *root = p->opts.store->root;
    int rc = hold_written(p, blob_file_path(root, r->config_digest), NULL);
    if (rc == 0)
        rc = hold_written(p, blob_file_path(root, r->manifest_digest), NULL);
    for (size_t i = 0; rc == 0 && i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        rc = hold_written(p, l->chain ? layer_fs_path(root, l->chain) : blob_file_path(root, l->digest), NULL);
    }
    return rc == 0;
}

/* In the turn, so that no blob goes before it is held. */
static int write_blobs(struct pull *p, struct err *err)
{
    AUTO(close) int turn_fd = -1;
    p->same_is_gone = p->same && !hold_image(p, &p->same->record);
    if (p->same_is_gone)
        return 0;
    int rc = store_take_turn(p->opts.store->root_fd, &turn_fd, err);
    for (size_t i = 0; rc == 0 && i < p->indexes_len; i++)
        rc = write_document(p, p->indexes[i].digest, &p->indexes[i].data, FIELDS_OF_MANIFEST, &p->indexes[i].fields,
                            err);
    if (rc < 0 || p->same)
        return rc;
    rc = write_document(p, p->config_digest, &p->config_data, FIELDS_OF_CONFIG, &p->config_fields, err);
    if (rc == 0 && p->manifest_digest[0])
        rc = write_document(p, p->manifest_digest, &p->manifest_data, FIELDS_OF_MANIFEST, &p->manifest_fields, err);
    for (size_t i = 0; rc == 0 && i < p->layers_len; i++) {
        const struct pull_layer *l = &p->layers[i];
        if (l->chain || !l->blob_path)
            continue;
        AUTO(free) char *path = blob_file_path(p->opts.store->root, l->record.digest);
        effect("image.blob");
        if (path_presence(path, NULL) != PATH_PRESENT && rename(l->blob_path, path) < 0)
            return err_errno(err, errno, "rename to %s", path);
        rc = hold_written(p, TAKE_PTR(path), err);
    }
    return rc;
}

static void pull_run_write(struct worker_job *job)
{
    struct pull *p = container_of(job, struct pull, write_job);
    int rc = write_blobs(p, &p->write_err);
    if (rc == -ENOSPC || rc == -EDQUOT)
        (void)err_set(&p->write_err, rc, "no space left for the image on the disk of %s", p->opts.store->root);
}

void pull_commit(struct pull *p)
{
    p->committing = true;
    worker_submit(p->opts.store->loop, WORKER_DISK, &p->write_job, pull_run_write, blobs_written);
}

/* ---- the one place that decides what is next ---- */

static bool pull_has_full_disk(const struct pull *p)
{
    return p->err.code == -ENOSPC || p->err.code == -EDQUOT;
}

/* A collection removes the downloads of stored images too, and is retried. */
static void pull_on_partial_removed(void *user, const struct err *err)
{
    struct store *store = user;

    if (err)
        store_collect(store);
}

/* The downloads stay until here, because a process that starts removes the finished layers of unfinished images. */
static void pull_remove_partials(const struct pull *p)
{
    for (size_t i = 0; i < p->layers_len; i++) {
        AUTO(free) char *path = pull_partial_path(p, &p->layers[i].record);
        if (path)
            partial_remove(p->opts.store->loop, path, pull_on_partial_removed, p->opts.store);
    }
}

static void pull_end(struct pull *p)
{
    pull_done_fn on_done = p->on_done;
    void *user = p->user;
    struct err err = p->err;
    struct store *s = p->opts.store;
    struct stored_image *image = NULL;
    if (p->first_err.code && err.code && !p->cancelled && !str_eq(err.msg, p->first_err.msg))
        (void)err_wrap(&err, "%.400s; then", p->first_err.msg);
    if (err.code == -ETIME)
        err.code = -ETIMEDOUT;
    if (err.code) {
        err_reason_default(&err, "ErrImagePull");
    } else { /* with all its names, those of earlier pulls too */
        struct stored_image *stored = image_set_find(&s->images, p->result->record.id);
        image = stored_image_ref(stored ? stored : p->result);
        pull_remove_partials(p);
    }
    pull_free(p);
    if (err.code == -ENOSPC || err.code == -EDQUOT)
        store_collect(s); /* what has come so far would only take room */
    on_done(user, err.code ? &err : NULL, image);
    (void)stored_image_unref(image);
}

static void pull_reconcile(struct loop_defer *d);

/* As with the kubelet, the next credential gets a new attempt, whatever has failed. Finished layers are reused. */
static bool pull_retry(struct pull *p)
{
    const bool has_new_space = p->partials == PARTIALS_DISCARDED;
    if (p->cancelled)
        return false;
    const bool is_repetition = has_new_space || pull_retries_stall(p, &p->err);
    if (!is_repetition && (!p->opts.puller || pull_has_full_disk(p) || !puller_may_retry(p->opts.puller)))
        return false;
    pull_free_attempt(p);
    if (!is_repetition) {
        puller_prepare_retry(p->opts.puller);
        if (!p->first_err.code)
            p->first_err = p->err;
    }
    *p = (struct pull){
        .opts = p->opts,
        .tags = p->tags,
        .on_progress = p->on_progress,
        .on_done = p->on_done,
        .user = p->user,
        .first_auth = p->first_auth,
        .parts = p->parts,
        .stalls = p->stalls,
        .arena = p->arena,
        .held = strv_new(),
        .first_err = p->first_err,
        .partials = has_new_space ? PARTIALS_UNUSED : p->partials,
        .cancelled = p->cancelled,
    };
    list_init(&p->discarding);
    loop_defer_init(&p->defer, p->opts.store->loop, "image pull", pull_reconcile);
    if (p->cancelled) /* pull_free_attempt() can run the loop. */
        pull_cancel(p);
    else
        pull_start(p);
    return true;
}

/* The pull's own file may be gone already, because a file that meets the full disk removes itself. */
static void on_partials_discarded(void *user, const struct err *none_found)
{
    struct pull *p = user;
    const bool has_freed_space = !none_found || p->has_kept_bytes;
    p->partials = has_freed_space ? PARTIALS_DISCARDED : PARTIALS_UNUSED;
    pull_advance(p);
}

/* All layers have stopped. */
static void pull_handle_failure(struct pull *p)
{
    const struct store *s = p->opts.store;
    if (pull_has_full_disk(p) && p->opts.puller && p->partials == PARTIALS_USED) {
        p->partials = PARTIALS_DISCARDING;
        list_push_back(&p->discarding, &partials_discard(s->loop, s->root, on_partials_discarded, p)->node);
    }
    if (p->partials == PARTIALS_DISCARDING)
        return;
    if (!pull_retry(p))
        pull_end(p);
}

static void pull_reconcile(struct loop_defer *d)
{
    struct pull *p = container_of(d, struct pull, defer);
    if (p->committing || p->aborted)
        return; /* comes again, or is of no use any more */
    if (p->err.code) {
        pull_documents_stop(p);
        if (pull_layers_stop(p))
            pull_handle_failure(p);
    } else if (p->awaits_store) {
        pull_start(p);
    } else if (p->ended) {
        pull_end(p);
    } else if (p->layers && pull_layers_advance(p)) {
        pull_commit(p);
    }
}

struct pull *pull_new(const struct pull_opts *opts, pull_progress_fn on_progress, pull_done_fn on_done, void *user)
{
    struct pull *p = NEW(struct pull);
    p->opts = *opts;
    p->on_progress = on_progress;
    p->on_done = on_done;
    p->user = user;
    p->tags = strv_copy((const char *const *)opts->tags);
    p->held = strv_new();
    list_init(&p->discarding);
    p->arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    p->opts.document = arena_strdup(p->arena, opts->document);
    p->opts.name = arena_strdup(p->arena, opts->name);
    p->opts.file = arena_strdup(p->arena, opts->file);
    if (opts->first_auth) {
        p->first_auth = rt_auth_copy(p->arena, opts->first_auth);
        p->opts.first_auth = &p->first_auth;
    }
    loop_defer_init(&p->defer, opts->store->loop, "image pull", pull_reconcile);
    if (opts->parts) {
        const size_t len = opts->parts->layers_len;
        const char **layers = arena_alloc(p->arena, (len + 1) * sizeof(*layers));
        for (size_t i = 0; layers && i < len; i++)
            layers[i] = arena_strdup(p->arena, opts->parts->layers[i]);
        p->parts = (struct pull_parts){ arena_strdup(p->arena, opts->parts->config), layers, layers ? len : 0 };
        p->opts.parts = &p->parts;
    }
    return p;
}

void pull_start(struct pull *p)
{
    struct store *s = p->opts.store;
    p->awaits_store = !s->scratch && !store_is_current(s, &p->ticket);
    if (p->awaits_store)
        return;
    /* A pull that finds its image in the store needs no scratch directory. */
    if (!s->scratch && (p->opts.file || s->images.len == 0))
        pull_fail(p, &s->scratch_err);
    else
        pull_documents_start(p);
}
