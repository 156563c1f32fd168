/* SPDX-License-Identifier: Apache-2.0 */
#include "store_lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/work.h"
#include "bundle/layers.h"
#include "layer_dir.h"

struct store_lookup {
    struct work work;
    struct store *store;  /* The worker uses only its root. */
    store_lookup_fn done; /* It is NULL after a cancellation. */
    void *user;

    const char *chain, *path, *archive_path;
    bool may_be_torn, may_be_used;
    char **twins; /* the chain IDs of the candidates */
    int archive_fd;

    int held_fd;
    bool has_leftover;
    struct store_lookup_result result;
};

/* ---- on the worker ---- */

static bool lookup_hold_twin(struct store_lookup *l, const char *chain)
{
    AUTO(free) char *dir = layer_dir_path(l->store->root, chain);
    AUTO(free) char *fs = layer_fs_path(l->store->root, chain);

    if (!layer_has_entries(dir) || layer_defect(fs))
        return false;
    if (layer_hold(dir, chain, &l->held_fd, NULL) < 0)
        return false;
    l->result.twin_dir = arena_strdup(l->work.arena, dir);
    l->result.twin_path = arena_strdup(l->work.arena, fs);
    return true;
}

/* An archive does not state the size of a layer, which is otherwise counted while it is read. */
static void lookup_measure_archive(struct store_lookup *l)
{
    AUTO(close) int fd = -1;
    struct stat st;

    if (l->archive_fd < 0 || path_open_beneath(l->archive_fd, l->archive_path, O_PATH, 0, &fd, NULL) < 0)
        return;
    if (fstat(fd, &st) == 0)
        l->result.archive_bytes = st.st_size;
}

static int lookup_use_held(struct store_lookup *l, struct err *err)
{
    if (l->chain) {
        AUTO(free) char *dir = layer_dir_path(l->store->root, l->chain);

        if (!layer_is(dir, l->chain, &l->result.disk_bytes))
            return err_set(err, -EEXIST, "layer %s: another layer has the same short name", l->chain);
        l->result.is_erofs = layer_is_erofs(l->path);
    }
    lookup_measure_archive(l);
    l->result.held_path = l->path;
    return 0;
}

static int store_lookup_run(void *request, struct err *err)
{
    struct store_lookup *l = request;
    const char *defect = l->chain ? layer_defect(l->path) : NULL;

    if (!defect && l->may_be_torn && path_presence(l->path, NULL) != PATH_ABSENT)
        defect = "a power cut may have damaged it";
    if (defect) {
        l->has_leftover = true;
        return err_set(err, -EBUSY, "%s cannot be used and has not been removed yet: %s", l->path, defect);
    }

    if (l->may_be_used && file_hold(l->path, false, &l->held_fd) == 0)
        return lookup_use_held(l, err);
    for (char **twin = l->twins; *twin; twin++) {
        if (lookup_hold_twin(l, *twin))
            break;
    }
    return 0;
}

/* ---- on the loop ---- */

static void lookup_on_done(void *user, const struct err *err)
{
    struct store_lookup *l = user;

    if (l->has_leftover)
        store_remove_leftovers(l->store);
    if (l->done && !err && l->held_fd >= 0)
        store_hold_given(l->store, str_or(l->result.held_path, l->result.twin_path), TAKE_FD(l->held_fd));
    close_on_worker(l->store->loop, l->held_fd);
    close_on_worker(l->store->loop, l->archive_fd);
    (void)strv_free(l->twins);
    if (l->done)
        l->done(l->user, err, &l->result);
}

/* An unpacker that writes an EROFS file cannot open files, so it cannot copy a directory. */
static bool is_twin(const struct store *s, const struct image_layer_record *wanted, const struct image_layer_record *l)
{
    if (!l->chain || !str_eq(l->digest, wanted->digest) || !str_eq(l->diff_id, wanted->diff_id))
        return false;
    return l->is_erofs || s->format.chosen == LAYER_FORMAT_DIRECTORY;
}

static void lookup_list_twins(struct store_lookup *l, const struct image_layer_record *wanted)
{
    const struct image_set *images = &l->store->images;

    for (size_t i = 0; i < images->len; i++) {
        const struct image_record *r = &images->items[i]->record;

        for (size_t k = 0; k < r->layers.len; k++) {
            if (is_twin(l->store, wanted, &r->layers.items[k]))
                strv_push(&l->twins, r->layers.items[k].chain);
        }
    }
}

struct store_lookup *store_lookup_start(struct store *s, const struct store_lookup_opts *opts, store_lookup_fn done,
                                        void *user)
{
    const struct image_layer_record *layer = opts->layer;
    AUTO(free)
    char *path = layer->chain ? layer_fs_path(s->root, layer->chain) : blob_file_path(s->root, layer->digest);
    struct store_lookup *l = work_new(sizeof(*l));

    l->store = s;
    l->done = done;
    l->user = user;
    l->chain = arena_strdup(l->work.arena, layer->chain);
    l->path = arena_strdup(l->work.arena, path);
    l->archive_path = arena_strdup(l->work.arena, opts->archive_path);
    l->archive_fd = opts->archive_path ? fcntl(opts->archive_fd, F_DUPFD_CLOEXEC, 3) : -1;
    l->held_fd = -1;
    l->may_be_torn = store_may_be_torn(s, path);
    /* A digest is no secret, so a blob that is only a manifest or a configuration counts as absent. */
    l->may_be_used = layer->chain || image_set_has_blob(&s->images, layer->digest);
    l->twins = strv_new();
    if (opts->wants_twin && layer->chain && layer->digest)
        lookup_list_twins(l, layer);

    work_start(&l->work, s->loop, WORKER_DISK, store_lookup_run, lookup_on_done, l);
    return l;
}

struct store_lookup *store_lookup_cancel(struct store_lookup *l)
{
    if (l)
        l->done = NULL;
    return NULL;
}
