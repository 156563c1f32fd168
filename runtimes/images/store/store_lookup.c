/* SPDX-License-Identifier: Apache-2.0 */
#include "store_lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "layer_dir.h"

struct store_lookup {
    const char *root, *chain, *path;
    const struct store_lookup_opts *opts;
    bool may_be_torn, may_be_used;
    char **twins; /* the chain IDs of the candidates */

    int held_fd;
    bool has_leftover;
    struct store_lookup_result *result;
};

/* ---- on the worker ---- */

static bool lookup_hold_twin(struct store_lookup *l, const char *chain)
{
    AUTO(free) char *dir = layer_dir_path(l->root, chain);
    AUTO(free) char *fs = layer_fs_path(l->root, chain);

    if (!layer_has_entries(dir) || layer_defect(fs))
        return false;
    if (layer_hold(dir, chain, &l->held_fd, NULL) < 0)
        return false;
    l->result->twin_dir = TAKE_PTR(dir);
    l->result->held_path = TAKE_PTR(fs);
    return true;
}

/* An archive does not state the size of a layer, which is otherwise counted while it is read. */
static void lookup_measure_archive(struct store_lookup *l)
{
    AUTO(close) int fd = -1;
    struct stat st;

    if (!l->opts->archive_path ||
        path_open_beneath(l->opts->archive_fd, l->opts->archive_path, O_PATH, 0, &fd, NULL) < 0)
        return;
    if (fstat(fd, &st) == 0)
        l->result->archive_bytes = st.st_size;
}

static int lookup_use_held(struct store_lookup *l, struct err *err)
{
    if (l->chain) {
        AUTO(free) char *dir = layer_dir_path(l->root, l->chain);

        if (!layer_is(dir, l->chain, &l->result->disk_bytes))
            return err_set(err, -EEXIST, "layer %s: another layer has the same short name", l->chain);
        l->result->is_erofs = layer_is_erofs(l->path);
    }
    lookup_measure_archive(l);
    l->result->held_path = xstrdup(l->path);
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

/* An unpacker that writes an EROFS file cannot open files, so it cannot copy a directory. */
static bool is_twin(const struct store *s, const struct image_layer_record *wanted, const struct image_layer_record *l)
{
    if (!l->chain || !str_eq(l->digest, wanted->digest) || !str_eq(l->diff_id, wanted->diff_id))
        return false;
    return l->is_erofs || s->format.chosen == LAYER_FORMAT_DIRECTORY;
}

static void list_twins(const struct store *s, const struct image_layer_record *wanted, char ***twins)
{
    for (size_t i = 0; i < s->images.len; i++) {
        const struct image_record *r = &s->images.items[i]->record;

        for (size_t k = 0; k < r->layers.len; k++) {
            if (is_twin(s, wanted, &r->layers.items[k]))
                strv_push(twins, r->layers.items[k].chain);
        }
    }
}

int store_lookup(struct store *s, const struct store_lookup_opts *opts, struct store_lookup_result *result,
                 struct err *err)
{
    const struct image_layer_record *layer = opts->layer;
    AUTO(free) char *path = layer_record_path(s->root, layer);
    AUTO(strv_free) char **twins = strv_new();

    if (opts->wants_twin && layer->chain && layer->digest)
        list_twins(s, layer, &twins);

    struct store_lookup l = {
        .root = s->root,
        .chain = layer->chain,
        .path = path,
        .opts = opts,
        .may_be_torn = store_may_be_torn(s, path),
        /* A digest is no secret, so a blob that is only a manifest or a configuration counts as absent. */
        .may_be_used = layer->chain || image_set_has_blob(&s->images, layer->digest),
        .twins = twins,
        .held_fd = -1,
        .result = result,
    };
    const int r = fiber_run_on_worker(WORKER_DISK, store_lookup_run, &l, err);

    if (result->held_path)
        store_hold_given(s, result->held_path, TAKE_FD(l.held_fd));
    close_on_worker(s->loop, l.held_fd);
    if (l.has_leftover)
        store_remove_leftovers(s);
    return r;
}

void store_lookup_result_done(struct store_lookup_result *result)
{
    free(result->held_path);
    free(result->twin_dir);
}
