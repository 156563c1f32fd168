/* SPDX-License-Identifier: Apache-2.0 */
/* pull_record.c - writes the blobs of a pull, and adds its image to the index. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "images/access.h"
#include "pull_attempt.h"

struct blob_writing {
    const struct pull *pull;
    const char *root;
    const struct stored_image *reused; /* It may be NULL. */
    struct held_blob {
        char *path;
        int fd;
    } * held;
    size_t held_len, held_cap;
};

/* ---- on the worker ---- */

static int hold_path(struct blob_writing *w, char *path /* taken */, struct err *err)
{
    int fd = -1;
    const int r = file_hold(path, false, &fd);

    if (r < 0) {
        (void)err_errno(err, -r, "lock %s", path);
        free(path);
        return r;
    }
    w->held = xgrow(w->held, &w->held_cap, w->held_len + 1, sizeof(*w->held));
    w->held[w->held_len++] = (struct held_blob){ path, fd };
    return 0;
}

/* It fails if a part has been removed meanwhile. */
static int hold_image(struct blob_writing *w, const struct image_record *record)
{
    int r = hold_path(w, blob_file_path(w->root, record->config_digest), NULL);

    if (r == 0)
        r = hold_path(w, blob_file_path(w->root, record->manifest_digest), NULL);
    for (size_t i = 0; r == 0 && i < record->layers.len; i++)
        r = hold_path(w, layer_record_path(w->root, &record->layers.items[i]), NULL);
    return r;
}

static int write_document(struct blob_writing *w, const struct doc *d, enum fields_kind kind, struct err *err)
{
    AUTO(free) char *path = blob_file_path(w->root, d->digest);
    AUTO(buf_done) struct buf stored = BUF_INIT(LIMIT_IMAGE_CONFIG_BYTES);
    int r = 0;

    effect("image.blob");
    if (file_read(AT_FDCWD, path, &stored, NULL) < 0 || !digest_matches(d->digest, buf_str(&stored), stored.len))
        r = file_write_atomic(AT_FDCWD, path, buf_str(&d->data), d->data.len, 0600, 0, err);
    if (r < 0)
        return r;

    if (d->encoded_fields.len > 0)
        fields_save(w->root, kind, d->digest, &d->encoded_fields);
    return hold_path(w, TAKE_PTR(path), err);
}

static int move_layer_blob(struct blob_writing *w, const struct pull_layer *l, struct err *err)
{
    AUTO(free) char *path = blob_file_path(w->root, l->record.digest);

    effect("image.blob");
    if (path_presence(path, NULL) != PATH_PRESENT && rename(l->blob_path, path) < 0)
        return err_errno(err, errno, "rename to %s", path);
    return hold_path(w, TAKE_PTR(path), err);
}

/* It takes the turn, so that no blob goes before it is held. Returns 0, PULL_NOT_STORED or an error. */
static int write_blobs(void *job, struct err *err)
{
    struct blob_writing *w = job;
    const struct pull *p = w->pull;
    AUTO(close) int turn_fd = -1;

    if (w->reused && hold_image(w, &w->reused->record) < 0)
        return PULL_NOT_STORED;

    int r = store_take_turn(p->opts->store->root_fd, &turn_fd, err);
    for (size_t i = 0; r == 0 && p->opts->puller && i < p->docs.indexes_len; i++)
        r = write_document(w, &p->docs.indexes[i], FIELDS_OF_MANIFEST, err);
    if (r < 0 || w->reused)
        return r;

    r = write_document(w, &p->docs.config, FIELDS_OF_CONFIG, err);
    if (r == 0 && !p->opts->parts)
        r = write_document(w, &p->docs.manifest, FIELDS_OF_MANIFEST, err);
    for (size_t i = 0; r == 0 && i < p->layers_len; i++) {
        if (p->layers[i].blob_path)
            r = move_layer_blob(w, &p->layers[i], err);
    }
    return r;
}

/* ---- in the fiber ---- */

/* Returns the results of write_blobs(). */
static int pull_write_blobs(struct pull *p, const struct stored_image *reused, struct err *err)
{
    struct blob_writing w = { .pull = p, .root = p->opts->store->root, .reused = reused };
    const int r = fiber_run_on_worker(WORKER_DISK, write_blobs, &w, err);

    for (size_t i = 0; i < w.held_len; i++) {
        pull_hold_given(p, w.held[i].path, w.held[i].fd);
        free(w.held[i].path);
    }
    free(w.held);

    if (r == -ENOSPC || r == -EDQUOT)
        return err_set(err, r, "no space left for the image on the disk of %s", w.root);
    return r;
}

/* The caller frees the list. */
static char **pull_repo_digests(const struct pull *p)
{
    char **digests = strv_new();

    if (p->opts->name && p->docs.top_digest[0])
        strv_pushf(&digests, "%s@%s", p->opts->name, p->docs.top_digest);
    return digests;
}

static struct stored_image *pull_new_image(const struct pull *p)
{
    const struct pull_documents *docs = &p->docs;
    const struct image_document *manifest = p->opts->parts ? NULL : &docs->manifest.fields.manifest;
    AUTO(strv_free) char **digests = pull_repo_digests(p);
    AUTO(free) struct image_layer_record *layers = xcalloc(p->layers_len + 1, sizeof(*layers));
    /* The configuration names an image as long as it says what is in it. Artifacts share an empty one,
     * and of a layer that is no tar archive its diff ids prove nothing. */
    const bool by_config = docs->is_image && (!manifest || manifest_only_tar_layers(manifest));
    struct image_record record = {
        .id = by_config ? docs->config.digest : docs->manifest.digest,
        .config_digest = docs->config.digest,
        .manifest_digest = manifest ? docs->manifest.digest : NULL,
        .tags = { (const char *const *)p->opts->tags, strv_len(p->opts->tags) },
        .digests = { (const char *const *)digests, strv_len(digests) },
        .size = (int64_t)(docs->manifest.data.len + docs->config.data.len),
        .layers = { layers, p->layers_len },
        .unsynced_boot = clock_boot_id(),
    };

    if (manifest && !docs->is_image)
        record.artifact_type = str_or(manifest->artifact_type, str_or(manifest->config->media_type, "unknown"));
    for (size_t i = 0; i < p->layers_len; i++) {
        layers[i] = p->layers[i].record;
        if (layers[i].size > 0)
            record.size += layers[i].size;
    }
    return stored_image_new(p->opts->store->root, &record, manifest, docs->is_image ? &docs->config.fields.spec : NULL);
}

/* A registry or mirror that asks for no credential proves nothing about other pods. As with the kubelet, the pull
 * then counts for the credential that it would have used. */
static char **earned_grants(const struct pull_opts *opts)
{
    if (!opts->for_pod || !opts->puller)
        return strv_new();
    const struct rt_auth *accepted = puller_accepted_auth(opts->puller);
    return rt_access_grants_of_pull(opts->name, accepted ? accepted : opts->first_auth);
}

static int pull_add_to_index(const struct pull *p, struct stored_image *image_taken, struct stored_image **ret,
                             struct err *err)
{
    struct store *s = p->opts->store;
    AUTO(strv_free) char **grants = earned_grants(p->opts);
    AUTO(stored_image_unref) struct stored_image *image = stored_image_granted(image_taken, grants);

    int r = fiber_check_cancelled(err);
    if (r < 0)
        return r;
    r = store_add(s, image, err);
    if (r < 0)
        return r;

    struct stored_image *merged = image_set_find(&s->images, image->record.id);
    *ret = stored_image_ref(merged ? merged : image);
    return 0;
}

static struct stored_image *find_by_manifest(const struct image_set *images, const char *digest)
{
    for (size_t i = 0; digest[0] && i < images->len; i++) {
        if (str_eq(images->items[i]->record.manifest_digest, digest))
            return stored_image_ref(images->items[i]);
    }
    return NULL;
}

int pull_reuse_image(struct pull *p, struct stored_image **ret, struct err *err)
{
    const struct image_set *images = &p->opts->store->images;
    AUTO(stored_image_unref) struct stored_image *same = find_by_manifest(images, p->docs.manifest.digest);
    AUTO(strv_free) char **digests = pull_repo_digests(p);

    if (!same)
        return PULL_NOT_STORED;
    const int r = pull_write_blobs(p, same, err);
    if (r != 0)
        return r;
    return pull_add_to_index(p, stored_image_renamed(same, p->opts->tags, digests, same->record.unsynced_boot), ret,
                             err);
}

int pull_record_image(struct pull *p, struct stored_image **ret, struct err *err)
{
    const int r = pull_write_blobs(p, NULL, err);

    if (r < 0)
        return r;
    return pull_add_to_index(p, pull_new_image(p), ret, err);
}
