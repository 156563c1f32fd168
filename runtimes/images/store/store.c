/* SPDX-License-Identifier: Apache-2.0 */
#include "store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/work.h"
#include "bundle/layers.h"
#include "layer.h"
#include "partial/partial.h"

#define RETRY_MS      1000
#define SYNC_DELAY_MS 1000
/* Unmounting a layer drops its page cache, so an hourly job keeps its mounts. */
#define MOUNT_IDLE_MS ((int64_t)2 * 3600 * 1000)
#define TIDY_DELAY_MS (10 * 60 * 1000)

enum change_kind { CHANGE_ADD, CHANGE_REMOVE, CHANGE_UNTAG, CHANGE_SYNCED };

struct store_change {
    struct list node;
    enum change_kind kind;
    struct stored_image *add;
    char *name; /* what goes: an id, or a name */
    char **synced_ids;
    store_done_fn on_done;
    void *user;
    /* for one try to write it */
    struct image_set result;
    struct buf text;
    int index_fd;    /* what it is made for; afterwards: what it has become */
    char *unmounted; /* the topmost layer of an image that goes: no container may be made of it */
    bool sync_follows;
    bool stale; /* another process was quicker */
    struct err err;
};

/* ---- what this process makes, relies on, and will probably need again ---- */

struct store_held {
    int fd;
    unsigned count;
};

char *store_temp_path(struct store *s, struct err *err)
{
    if (!s->scratch) {
        err_copy(err, &s->scratch_err);
        return NULL;
    }
    return xasprintf("%s/%u", s->scratch, ++s->scratch_serial);
}

void store_hold_given(struct store *s, const char *path, int fd)
{
    struct store_held *h = map_get(&s->held, path);
    if (h) {
        (void)close(fd);
    } else {
        h = NEW(struct store_held);
        h->fd = fd;
        (void)map_put(&s->held, path, h);
    }
    h->count++;
}

void store_release(struct store *s, const char *path)
{
    struct store_held *h = map_get(&s->held, path);
    if (!h || --h->count)
        return;
    (void)map_remove(&s->held, path);
    (void)close(h->fd);
    free(h);
}

void store_release_later(struct store *s, const char *path)
{
    if (!s->lingering)
        s->lingering = strv_new();
    strv_push(&s->lingering, path);
}

static void add_path(struct map *paths, char *path_taken)
{
    (void)map_put(paths, path_taken, paths);
    free(path_taken);
}

static void add_paths_of_image(struct map *paths, const char *root, const struct image_record *r)
{
    add_path(paths, blob_file_path(root, r->config_digest));
    if (r->manifest_digest)
        add_path(paths, blob_file_path(root, r->manifest_digest));
    for (size_t i = 0; i < r->digests.len; i++) {
        const char *at = strrchr(r->digests.items[i], '@');
        if (at && digest_check(at + 1, NULL) == 0)
            add_path(paths, blob_file_path(root, at + 1));
    }
    for (size_t i = 0; i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        if (l->chain || l->digest)
            add_path(paths, l->chain ? layer_fs_path(root, l->chain) : blob_file_path(root, l->digest));
    }
}

static void release_listed(struct store *s, char ***held, const struct map *paths)
{
    AUTO(strv_free) char **before = TAKE_PTR(*held);
    for (char **path = before; path && *path; path++)
        if (map_get(paths, *path)) {
            store_release(s, *path);
        } else {
            *held = *held ? *held : strv_new();
            strv_push(held, *path);
        }
}

void store_release_indexed(struct store *s)
{
    AUTO(map_done) struct map paths = MAP_INIT;
    for (size_t i = 0; (s->lingering || s->lingered) && i < s->images.len; i++)
        add_paths_of_image(&paths, s->root, &s->images.items[i]->record);
    release_listed(s, &s->lingering, &paths);
    release_listed(s, &s->lingered, &paths);
}

/* ---- layers ---- */

static void change_start(struct store *s, struct store_change change);
static void read_index_again(struct store *s);

static void on_purged(void *user, const struct err *err)
{
    struct store *s = user;
    s->purge = err ? PURGE_NONE : PURGE_COLLECTING;
    if (err) {
        err_copy(&s->purge_err, err);
        return;
    }
    s->hides_images = false;
    store_collect(s);
}

/* A hidden image must leave the index before its missing part is stored again. After a power cut, its record would
 * otherwise vouch for a part that was not synced. Returns READY when the store is ready for new parts. */
static enum store_layer purge_hidden(struct store *s, struct err *err)
{
    if (s->purge_err.code) {
        err_copy(err, &s->purge_err);
        err_clear(&s->purge_err);
        return STORE_LAYER_REFUSED;
    }
    if (s->purge == PURGE_NONE && s->hides_images) {
        s->purge = PURGE_WRITING;
        change_start(s, (struct store_change){
                            .kind = CHANGE_SYNCED, .synced_ids = strv_new(), .on_done = on_purged, .user = s });
    }
    return s->purge == PURGE_NONE ? STORE_LAYER_READY : STORE_LAYER_BUSY;
}

enum store_layer store_check_layer(struct store *s, const char *chain, struct err *err)
{
    return chain && map_get(&s->making, chain) ? STORE_LAYER_BUSY : purge_hidden(s, err);
}

bool store_may_be_torn(const struct store *s, const char *path)
{
    AUTO(map_done) struct map indexed = MAP_INIT;
    if (s->swept || map_get(&s->held, path))
        return false;
    for (size_t i = 0; i < s->images.len; i++)
        add_paths_of_image(&indexed, s->root, &s->images.items[i]->record);
    return !map_get(&indexed, path);
}

void store_remove_leftovers(struct store *s)
{
    if (!s->writing)
        read_index_again(s); /* The damage may be new, and then this finds the images to hide. */
    store_collect(s);
}

void store_layer_making(struct store *s, const char *chain)
{
    (void)map_put(&s->making, chain, s);
}

void store_layer_ended(struct store *s, const char *chain)
{
    (void)map_remove(&s->making, chain);
}

void store_notify(struct store *s)
{
    s->on_change(s->user);
}

/* ---- what the index says ---- */

struct index_reading {
    struct work work;
    struct store *store;
    struct image_set images;
    int index_fd;
    bool hides;
};

static void next_change(struct store *s);
static void end_change(struct store *s, struct store_change *c);

static void store_take_index(struct store *s, struct image_set *images, int index_fd)
{
    image_set_done(&s->images);
    s->images = TAKE(*images, ((struct image_set){ .items = NULL }));
    close_on_worker(s->loop, s->index_fd);
    s->index_fd = index_fd;
}

static int store_run_read(void *request, struct err *err)
{
    struct index_reading *l = request;
    return store_read_images(l->store->root, l->store->root_fd, l->store->reader_path, l->store->read_only, &l->images,
                             &l->index_fd, &l->hides, err);
}

static void store_read_done(void *user, const struct err *err)
{
    struct index_reading *l = user;
    struct store *s = l->store;
    struct store_change *c = list_first(&s->changes, struct store_change, node);
    s->reading = NULL;
    if (!err) {
        s->hides_images = s->hides_images || l->hides;
        store_take_index(s, &l->images, l->index_fd);
        next_change(s);
        if (!s->read_only && layers_any_mounted()) /* A mount would keep the space of a removed layer. */
            store_collect(s);
    } else if (c) {
        err_copy(&c->err, err);
        end_change(s, c);
    }
    s->on_change(s->user);
}

static void read_index_again(struct store *s)
{
    if (s->reading)
        return;
    s->reading = work_new(sizeof(*s->reading));
    s->reading->store = s;
    SUBJECT_SCOPE(0); /* The store belongs to all pods. */
    work_start(&s->reading->work, s->loop, WORKER_DISK, store_run_read, store_read_done, s->reading);
}

struct index_check {
    struct work work;
    struct store *store; /* The worker uses only its root. */
    bool needs_scratch;
    struct store_directories directories;
    int known_fd, copy_fd; /* The store may close its index_fd meanwhile, so the worker uses a copy. */
    bool is_stale;
};

static int store_run_check(void *request, struct err *err)
{
    struct index_check *c = request;
    const int rc = c->needs_scratch ? store_create_directories(c->store->root, &c->directories, err) : 0;
    c->is_stale = !store_is_index(c->directories.root_fd, c->copy_fd);
    cleanup_close(&c->copy_fd);
    return rc;
}

static void store_take_directories(struct store *s, const struct store_directories *d, const struct err *err)
{
    if (s->root_fd < 0)
        s->root_fd = d->root_fd;
    s->scratch = d->scratch;
    s->scratch_fd = d->scratch_fd;
    if (err)
        s->scratch_err = *err;
}

static void store_check_done(void *user, const struct err *err)
{
    const struct index_check *c = user;
    struct store *s = c->store;
    s->checks_done = s->checks_started;
    if (c->needs_scratch)
        store_take_directories(s, &c->directories, err);
    /* A write reads the index too, if another process has changed it. */
    if (c->is_stale && !s->writing && s->index_fd == c->known_fd)
        read_index_again(s);
    s->on_change(s->user);
}

/* Every container start waits for this check, so it must not queue behind the writes of pulls. */
static void store_start_check(struct store *s)
{
    struct index_check *c = work_new(sizeof(*c));
    c->store = s;
    c->needs_scratch = !s->read_only && !s->scratch;
    c->directories = (struct store_directories){ .root_fd = s->root_fd, .scratch_fd = -1 };
    c->known_fd = s->index_fd;
    c->copy_fd = s->index_fd < 0 ? -1 : fcntl(s->index_fd, F_DUPFD_CLOEXEC, 3); /* A failure only causes a read. */
    s->checks_started++;
    SUBJECT_SCOPE(0); /* The store belongs to all pods. */
    work_start(&c->work, s->loop, WORKER_RUNTIME, store_run_check, store_check_done, c);
}

bool store_is_current(struct store *s, uint64_t *ticket)
{
    if (s->writing && s->scratch)
        return true;
    if (!*ticket)
        *ticket = s->checks_started + 1;
    if (s->reading)
        return false;
    if (s->checks_done >= *ticket)
        return true;
    if (s->checks_done == s->checks_started)
        store_start_check(s);
    return false;
}

/* ---- changes of the index, one after the other ---- */

static void change_free(struct store_change *c)
{
    (void)stored_image_unref(c->add);
    free(c->name);
    (void)strv_free(c->synced_ids);
    free(c->unmounted);
    image_set_done(&c->result);
    buf_done(&c->text);
    free(c);
}

static int write_index(struct store *s, struct store_change *c, struct err *err)
{
    AUTO(close) int turn_fd = -1;
    int rc = store_take_turn(s->root_fd, &turn_fd, err);
    if (rc < 0)
        return rc;
    c->stale = !store_is_index(s->root_fd, c->index_fd);
    if (c->stale)
        return 0;
    if (c->unmounted) {
        AUTO(mount_table_done) struct mount_table mounts = { .len = 0 };
        if (mount_table_read(&mounts, NULL) < 0 || mounted_top_in(&mounts, c->unmounted))
            return err_set(err, -EBUSY, "it is in use by a container");
    }
    effect("image.index");
    rc = store_write_index(s->root, s->root_fd, &c->text, c->sync_follows, err);
    if (rc == -ENOSPC || rc == -EDQUOT)
        (void)err_set(err, rc, "no space left for the index of the image store %s", s->root);
    if (rc < 0)
        return rc;
    c->index_fd = openat(s->root_fd, "index.json", O_RDONLY | O_CLOEXEC);
    return c->index_fd < 0 ? err_errno(err, errno, "open index.json") : 0;
}

static void store_run_write(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, write_job);
    struct store_change *c = list_first(&s->changes, struct store_change, node);
    if (!c->err.code)
        (void)write_index(s, c, &c->err);
}

static void end_change(struct store *s, struct store_change *c)
{
    list_remove(&c->node);
    next_change(s);
    if (c->on_done)
        c->on_done(c->user, c->err.code ? &c->err : NULL);
    change_free(c);
}

static void store_write_done(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, write_job);
    struct store_change *c = list_first(&s->changes, struct store_change, node);
    s->writing = false;
    if (!c->err.code && c->stale) {
        read_index_again(s); /* the change is made anew for what is there now */
        return;
    }
    if (!c->err.code) {
        store_take_index(s, &c->result, c->index_fd);
        if (c->kind == CHANGE_ADD)
            loop_timer_start(&s->sync_timer, SYNC_DELAY_MS);
        else if (c->kind != CHANGE_SYNCED)
            store_collect(s);
    }
    end_change(s, c);
    s->on_change(s->user);
}

/* What the images are afterwards. An image that goes must not be mounted. */
static struct image_set changed(const struct store *s, struct store_change *c)
{
    if (c->kind == CHANGE_ADD)
        return image_set_with(&s->images, stored_image_ref(c->add));
    if (c->kind == CHANGE_SYNCED)
        return image_set_synced(&s->images, c->synced_ids);
    const struct stored_image *gone = image_set_find(&s->images, c->name);
    struct image_set result = c->kind == CHANGE_REMOVE ? image_set_without(&s->images, c->name)
                                                       : image_set_untagged(&s->images, c->name);
    if (gone && result.len < s->images.len)
        c->unmounted = stored_image_top_layer(s->root, gone);
    return result;
}

static void next_change(struct store *s)
{
    struct store_change *c = list_first(&s->changes, struct store_change, node);
    if (!c || s->writing || s->reading)
        return;
    image_set_done(&c->result);
    buf_done(&c->text);
    free(TAKE_PTR(c->unmounted));
    c->result = changed(s, c);
    c->index_fd = s->index_fd;
    c->sync_follows = c->kind == CHANGE_ADD && c->add->record.unsynced_boot && !s->hides_images;
    buf_init(&c->text, LIMIT_JSON_BYTES);
    AUTO(free) struct image_record *records = xcalloc(c->result.len + 1, sizeof(*records));
    for (size_t i = 0; i < c->result.len; i++)
        records[i] = store_record_for_index(&c->result.items[i]->record);
    const struct image_index index = { .version = IMAGE_INDEX_VERSION, .images = { records, c->result.len } };
    if (json_encode(&image_index_type, &index, &c->text) < 0)
        (void)err_set(&c->err, -E2BIG, "too many images in %s", s->root);
    s->writing = true;
    SUBJECT_SCOPE(0); /* The store belongs to all pods. */
    worker_submit(s->loop, WORKER_DISK, &s->write_job, store_run_write, store_write_done);
}

static void change_start(struct store *s, struct store_change change)
{
    struct store_change *c = NEW(struct store_change);
    *c = change;
    list_push_back(&s->changes, &c->node);
    next_change(s);
}

void store_add(struct store *s, struct stored_image *image, store_done_fn on_done, void *user)
{
    change_start(s, (struct store_change){ .kind = CHANGE_ADD, .add = image, .on_done = on_done, .user = user });
}

void store_remove(struct store *s, const char *id, store_done_fn on_done, void *user)
{
    change_start(s,
                 (struct store_change){ .kind = CHANGE_REMOVE, .name = xstrdup(id), .on_done = on_done, .user = user });
}

void store_untag(struct store *s, const char *name, store_done_fn on_done, void *user)
{
    change_start(
        s, (struct store_change){ .kind = CHANGE_UNTAG, .name = xstrdup(name), .on_done = on_done, .user = user });
}

/* ---- taking away ---- */

struct discard {
    struct work work;
    const char *path;
};

static int run_discard(void *request, struct err *err)
{
    const struct discard *d = request;
    effect("image.discard");
    const int rc = path_remove_tree(d->path, err);
    const char *name = strrchr(d->path, '/') + 1;
    AUTO(free) char *gone = xasprintf("%.*sgone-temp-%s", (int)(name - d->path), d->path, name);
    if (rc < 0)
        (void)rename(d->path, gone); /* The next collection removes what has such a name in the scratch directory. */
    return rc;
}

void discard_tree(struct loop *loop, const char *path)
{
    if (!path)
        return;
    struct discard *d = work_new(sizeof(*d));
    d->path = arena_strdup(d->work.arena, path);
    work_start(&d->work, loop, WORKER_DISK, run_discard, NULL, NULL);
}

struct closing {
    struct work work;
    int fd;
};

static int run_close(void *request, struct err *err)
{
    (void)err;
    (void)close(((struct closing *)request)->fd);
    return 0;
}

void close_on_worker(struct loop *loop, int fd)
{
    if (fd < 0)
        return;
    struct closing *c = work_new(sizeof(*c));
    c->fd = fd;
    work_start(&c->work, loop, WORKER_DISK, run_close, NULL, NULL);
}

static bool layer_in_use(void *user, const char *layer)
{
    struct mount_table *mounts = user;
    return (!mounts->text && mount_table_read(mounts, NULL) < 0) || mounted_layer_in(mounts, layer);
}

static void store_run_collect(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, collect_job);
    AUTO(mount_table_done) struct mount_table mounts = { .len = 0 };
    s->collected = store_collect_run(s->root, s->root_fd, s->reader_path, s->collect_scratch, false);
    (void)partials_collect(s->root, PARTIAL_MAX_AGE_MS);
    layers_prune(MOUNT_IDLE_MS, layer_in_use, &mounts);
}

static void store_collect_done(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, collect_job);
    s->collecting = false;
    s->swept = s->swept || s->collected.swept;
    if (s->collected.needs_another)
        loop_timer_start(&s->collect_retry, backoff_delay_ms(RETRY_MS, TIDY_DELAY_MS, s->collect_failures++));
    else
        s->collect_failures = 0;
    if (s->collect_again)
        store_collect(s);
    else if (s->purge == PURGE_COLLECTING)
        s->purge = PURGE_NONE;
    s->on_change(s->user);
}

void store_collect(struct store *s)
{
    s->collect_again = s->collecting;
    if (s->collecting)
        return;
    s->collecting = true;
    s->collect_scratch = s->scratch;
    SUBJECT_SCOPE(0); /* The store belongs to all pods. */
    worker_submit(s->loop, WORKER_DISK, &s->collect_job, store_run_collect, store_collect_done);
}

static void on_collect_retry(struct loop_timer *t)
{
    store_collect(container_of(t, struct store, collect_retry));
}

/* ---- telling the disk ---- */

/* Returns true if there is something to sync. */
static bool list_unsynced(struct store *s)
{
    s->syncing_ids = strv_free(s->syncing_ids);
    s->syncing_layers = strv_free(s->syncing_layers);
    for (size_t i = 0; i < s->images.len; i++) {
        const struct stored_image *image = s->images.items[i];
        if (!image->record.unsynced_boot)
            continue;
        if (!s->syncing_ids) {
            s->syncing_ids = strv_new();
            s->syncing_layers = strv_new();
        }
        strv_push(&s->syncing_ids, image->record.id);
        for (size_t k = 0; k < image->detail.lower_dirs.len; k++)
            strv_push(&s->syncing_layers, image->detail.lower_dirs.items[k]);
    }
    return s->syncing_ids != NULL;
}

static void note_synced(struct store *s)
{
    change_start(s, (struct store_change){ .kind = CHANGE_SYNCED, .synced_ids = TAKE_PTR(s->syncing_ids) });
}

static void store_run_sync(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, sync_job);
    effect("image.sync");
    s->sync_failed = syncfs(s->root_fd) < 0;
    for (char **layer = s->syncing_layers; !s->sync_failed && *layer; layer++)
        layer_synced(*layer);
}

static void store_sync_done(struct worker_job *job)
{
    struct store *s = container_of(job, struct store, sync_job);
    if (s->sync_failed)
        s->syncing_ids = strv_free(s->syncing_ids);
    else
        note_synced(s);
}

static void on_sync_timer(struct loop_timer *t)
{
    struct store *s = container_of(t, struct store, sync_timer);
    if (s->syncing_ids || !list_empty(&s->changes)) {
        loop_timer_start(&s->sync_timer, SYNC_DELAY_MS);
        return;
    }
    if (list_unsynced(s))
        worker_submit(s->loop, WORKER_DISK, &s->sync_job, store_run_sync, store_sync_done);
}

/* ---- opening and closing ---- */

/* Once in a while: what failed pulls and killed processes have left. */
static void on_tidy_timer(struct loop_timer *t)
{
    struct store *s = container_of(t, struct store, tidy_timer);
    for (char **path = s->lingered; path && *path; path++)
        store_release(s, *path);
    (void)strv_free(s->lingered);
    s->lingered = TAKE_PTR(s->lingering);
    store_collect(s);
    loop_timer_start(&s->tidy_timer, TIDY_DELAY_MS);
}

static int store_open_directories(struct store *s, struct err *err)
{
    struct store_directories d = { .root_fd = -1, .scratch_fd = -1 };
    if (s->read_only) {
        s->root_fd = open(s->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return s->root_fd < 0 ? err_errno(err, errno, "open %s", s->root) : 0;
    }
    const int rc = store_create_directories(s->root, &d, &s->scratch_err);
    store_take_directories(s, &d, NULL);
    if (rc < 0)
        err_copy(err, &s->scratch_err);
    return rc;
}

/* Layers that a power cut may have damaged must be unusable before the first pull. Deleting them can take long, so a
 * worker does that. */
static int store_start(struct store *s, struct err *err)
{
    int rc = store_open_directories(s, err);
    if (rc < 0 && !state_file_disk_refuses(rc))
        return rc;
    err_clear(err);
    if (!s->read_only)
        store_repair_index(s->root, s->root_fd);
    rc = store_read_images(s->root, s->root_fd, s->reader_path, s->read_only, &s->images, &s->index_fd,
                           &s->hides_images, err);
    if (rc < 0 || s->read_only)
        return rc;
    const struct collect_result result = store_collect_run(s->root, s->root_fd, s->reader_path, s->scratch, true);
    s->swept = result.swept;
    if (result.needs_another)
        store_collect(s);
    return 0;
}

int store_open(struct store *s, struct loop *loop, const char *root, const char *reader_path, bool read_only,
               void (*on_change)(void *user), void *user, struct err *err)
{
    *s = (struct store){
        .loop = loop,
        .root = xstrdup(root),
        .reader_path = xstrdup(reader_path),
        .read_only = read_only,
        .root_fd = -1,
        .scratch_fd = -1,
        .index_fd = -1,
        .on_change = on_change,
        .user = user,
    };
    list_init(&s->changes);
    loop_timer_init(&s->sync_timer, loop, "image sync", on_sync_timer);
    loop_timer_init(&s->tidy_timer, loop, "image leftovers", on_tidy_timer);
    loop_timer_init(&s->collect_retry, loop, "image collection", on_collect_retry);
    int rc = store_start(s, err);
    if (rc < 0) {
        store_close(s);
        (void)err_wrap(err, "image store %s", root);
        return rc;
    }
    if (!s->read_only) {
        loop_timer_start(&s->sync_timer, SYNC_DELAY_MS);
        loop_timer_start(&s->tidy_timer, TIDY_DELAY_MS);
    }
    return 0;
}

void store_close(struct store *s)
{
    const char *key;
    void *value;
    worker_drain(s->loop);
    if (!s->read_only && list_unsynced(s)) { /* an image loaded by a short command must survive the next boot, too */
        worker_submit(s->loop, WORKER_DISK, &s->sync_job, store_run_sync, store_sync_done);
        worker_drain(s->loop);
    }
    s->syncing_layers = strv_free(s->syncing_layers);
    layers_prune(0, NULL, NULL);
    loop_timer_stop(&s->sync_timer);
    loop_timer_stop(&s->tidy_timer);
    loop_timer_stop(&s->collect_retry);
    image_set_done(&s->images);
    for (size_t i = 0; map_next(&s->held, &i, &key, &value);) {
        (void)close(((struct store_held *)value)->fd);
        free(value);
    }
    map_done(&s->held);
    map_done(&s->making);
    s->lingering = strv_free(s->lingering);
    s->lingered = strv_free(s->lingered);
    if (s->scratch_fd >= 0)
        (void)path_remove_tree(s->scratch, NULL);
    const int fds[] = { s->scratch_fd, s->index_fd, s->root_fd };
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    free(TAKE_PTR(s->scratch));
    free(TAKE_PTR(s->root));
    free(TAKE_PTR(s->reader_path));
}
