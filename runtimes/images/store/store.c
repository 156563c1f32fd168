/* SPDX-License-Identifier: Apache-2.0 */
#include "store.h"

#include <errno.h>
#include <fcntl.h>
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
#include "bundle/layers.h"
#include "partial/partial.h"

#define RETRY_MS      1000
#define SYNC_DELAY_MS 1000
/* Unmounting a layer drops its page cache, so an hourly job keeps its mounts. */
#define MOUNT_IDLE_MS ((int64_t)2 * 3600 * 1000)
#define TIDY_DELAY_MS (10 * 60 * 1000)

enum change_kind { CHANGE_ADD, CHANGE_REMOVE, CHANGE_UNTAG, CHANGE_SYNCED };

enum { INDEX_IS_STALE = 1 }; /* Another process has changed it. */

struct store_change {
    struct list node;
    enum change_kind kind;
    struct stored_image *add;
    const char *name; /* what goes: an id, or a name */
    char *const *synced_ids;
};

int store_wait(struct store *s, struct err *err)
{
    (void)fiber_queue_wait(&s->changed);
    return fiber_check_cancelled(err);
}

void store_notify(struct store *s)
{
    fiber_queue_wake_all(&s->changed);
}

/* The store belongs to all pods, so its jobs count for none, and none can cancel them. */
static int store_run_job(enum worker_class class_, fiber_worker_fn run, void *job, struct err *err)
{
    SUBJECT_SCOPE(0);
    FIBER_UNCANCELLABLE;

    return fiber_run_on_worker(class_, run, job, err);
}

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
            add_path(paths, layer_record_path(root, l));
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

/* ---- reading the index ---- */

struct index_reading {
    const struct store *store;
    struct image_set images;
    int index_fd;
    bool hides;
};

static void store_take_index(struct store *s, struct image_set *images, int index_fd)
{
    image_set_done(&s->images);
    s->images = TAKE(*images, ((struct image_set){ .items = NULL }));
    close_on_worker(s->loop, s->index_fd);
    s->index_fd = index_fd;
}

static int index_read(void *job, struct err *err)
{
    struct index_reading *reading = job;
    const struct store *s = reading->store;

    return store_read_images(s->root, s->root_fd, s->reader_path, s->read_only, &reading->images, &reading->index_fd,
                             &reading->hides, err);
}

static int store_reload(struct store *s, struct err *err)
{
    struct index_reading reading = { .store = s };

    s->is_reading = true;
    const int r = store_run_job(WORKER_DISK, index_read, &reading, err);
    s->is_reading = false;
    store_notify(s);
    if (r < 0)
        return r;

    s->hides_images = s->hides_images || reading.hides;
    store_take_index(s, &reading.images, reading.index_fd);
    if (!s->read_only && layers_any_mounted()) /* A mount would keep the space of a removed layer. */
        store_collect(s);
    return 0;
}

/* A write reads the index too, if another process has changed it. */
static void store_reload_if_idle(struct store *s)
{
    struct err ignored = ERR_INIT; /* The images stay as they are, and the next check tries again. */

    if (!s->is_reading && !s->is_writing)
        (void)store_reload(s, &ignored);
}

struct index_check {
    const char *root;
    bool needs_scratch;
    struct store_directories directories;
    int index_fd; /* It is a copy, because the store may close its own meanwhile. */
    bool is_stale;
};

static int index_check(void *job, struct err *err)
{
    struct index_check *c = job;
    const int r = c->needs_scratch ? store_create_directories(c->root, &c->directories, err) : 0;

    c->is_stale = !store_is_index(c->directories.root_fd, c->index_fd);
    cleanup_close(&c->index_fd);
    return r;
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

static void store_check_index(struct store *s)
{
    const int known_fd = s->index_fd;
    struct index_check check = {
        .root = s->root,
        .needs_scratch = !s->read_only && !s->scratch,
        .directories = { .root_fd = s->root_fd, .scratch_fd = -1 },
        .index_fd = known_fd < 0 ? -1 : fcntl(known_fd, F_DUPFD_CLOEXEC, 3), /* A failure only causes a read. */
    };
    struct err err = ERR_INIT;

    /* Every container start waits for this check, so it must not queue behind the writes of pulls. */
    s->checks_started++;
    const int r = store_run_job(WORKER_RUNTIME, index_check, &check, &err);
    s->checks_done++;
    store_notify(s);

    if (check.needs_scratch)
        store_take_directories(s, &check.directories, r < 0 ? &err : NULL);
    if (check.is_stale && s->index_fd == known_fd)
        store_reload_if_idle(s);
}

/* A check that is running may have missed a change. All who wait for it share the next one. */
int store_refresh(struct store *s, struct err *err)
{
    const uint64_t check = s->checks_started + 1;
    int r = 0;

    while (r == 0 && !(s->is_writing && s->scratch)) {
        if (!s->is_reading && s->checks_done >= check)
            break;
        if (s->is_reading || s->checks_done < s->checks_started)
            r = store_wait(s, err);
        else
            store_check_index(s);
    }
    return r;
}

/* ---- changes of the index, one after the other ---- */

struct index_writing {
    const struct store *store;
    const struct buf *text;
    const char *unmounted; /* the topmost layer of an image that goes: no container may be made of it */
    bool sync_follows;
    int index_fd; /* the index that the text is based on, and afterwards the new one */
};

/* Returns INDEX_IS_STALE instead of writing, if another process was quicker. */
static int index_write(void *job, struct err *err)
{
    struct index_writing *w = job;
    const struct store *s = w->store;
    AUTO(close) int turn_fd = -1;

    int r = store_take_turn(s->root_fd, &turn_fd, err);
    if (r < 0)
        return r;
    if (!store_is_index(s->root_fd, w->index_fd))
        return INDEX_IS_STALE;
    if (w->unmounted) {
        AUTO(mount_table_done) struct mount_table mounts = { .len = 0 };

        if (mount_table_read(&mounts, NULL) < 0 || mounted_top_in(&mounts, w->unmounted))
            return err_set(err, -EBUSY, "it is in use by a container");
    }

    effect("image.index");
    r = store_write_index(s->root, s->root_fd, w->text, w->sync_follows, err);
    if (r == -ENOSPC || r == -EDQUOT)
        return err_set(err, r, "no space left for the index of the image store %s", s->root);
    if (r < 0)
        return r;

    w->index_fd = openat(s->root_fd, "index.json", O_RDONLY | O_CLOEXEC);
    return w->index_fd < 0 ? err_errno(err, errno, "open index.json") : 0;
}

static int index_encode(const struct image_set *images, struct buf *text)
{
    AUTO(free) struct image_record *records = xcalloc(images->len + 1, sizeof(*records));
    const struct image_index index = { .version = IMAGE_INDEX_VERSION, .images = { records, images->len } };

    for (size_t i = 0; i < images->len; i++)
        records[i] = store_record_for_index(&images->items[i]->record);
    return json_encode(&image_index_type, &index, text);
}

/* What the images are afterwards. An image that goes must not be mounted. */
static struct image_set store_images_after(const struct store *s, const struct store_change *c, char **ret_unmounted)
{
    if (c->kind == CHANGE_ADD)
        return image_set_with(&s->images, stored_image_ref(c->add));
    if (c->kind == CHANGE_SYNCED)
        return image_set_synced(&s->images, c->synced_ids);
    const struct stored_image *gone = image_set_find(&s->images, c->name);
    struct image_set result = c->kind == CHANGE_REMOVE ? image_set_without(&s->images, c->name)
                                                       : image_set_untagged(&s->images, c->name);
    if (gone && result.len < s->images.len)
        *ret_unmounted = stored_image_top_layer(s->root, gone);
    return result;
}

/* Returns the results of index_write(). */
static int store_write_change(struct store *s, const struct store_change *c, struct err *err)
{
    AUTO(free) char *unmounted = NULL;
    AUTO(image_set_done) struct image_set images = store_images_after(s, c, &unmounted);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_JSON_BYTES);
    struct index_writing writing = {
        .store = s,
        .text = &text,
        .unmounted = unmounted,
        .sync_follows = c->kind == CHANGE_ADD && c->add->record.unsynced_boot && !s->hides_images,
        .index_fd = s->index_fd,
    };

    if (index_encode(&images, &text) < 0)
        return err_set(err, -E2BIG, "too many images in %s", s->root);

    s->is_writing = true;
    const int r = store_run_job(WORKER_DISK, index_write, &writing, err);
    s->is_writing = false;
    if (r != 0)
        return r;

    store_take_index(s, &images, writing.index_fd);
    if (c->kind == CHANGE_ADD)
        loop_timer_start(&s->sync_timer, SYNC_DELAY_MS);
    else if (c->kind != CHANGE_SYNCED)
        store_collect(s);
    return 0;
}

static int store_apply(struct store *s, struct store_change c, struct err *err)
{
    FIBER_UNCANCELLABLE;

    list_push_back(&s->changes, &c.node);
    while (s->changes.next != &c.node || s->is_reading)
        (void)store_wait(s, NULL);

    int r = store_write_change(s, &c, err);
    while (r == INDEX_IS_STALE) {
        r = store_reload(s, err);
        if (r == 0)
            r = store_write_change(s, &c, err);
    }

    list_remove(&c.node);
    store_notify(s);
    return r;
}

int store_add(struct store *s, struct stored_image *image, struct err *err)
{
    return store_apply(s, (struct store_change){ .kind = CHANGE_ADD, .add = image }, err);
}

int store_remove(struct store *s, const char *id, struct err *err)
{
    return store_apply(s, (struct store_change){ .kind = CHANGE_REMOVE, .name = id }, err);
}

int store_untag(struct store *s, const char *name, struct err *err)
{
    return store_apply(s, (struct store_change){ .kind = CHANGE_UNTAG, .name = name }, err);
}

/* ---- garbage collection ---- */

struct collection_job {
    const struct store *store;
    const char *scratch; /* The store may get one meanwhile. */
    struct collect_result result;
};

static bool layer_in_use(void *user, const char *layer)
{
    struct mount_table *mounts = user;
    return (!mounts->text && mount_table_read(mounts, NULL) < 0) || mounted_layer_in(mounts, layer);
}

static int collection_run(void *user, struct err *err)
{
    struct collection_job *job = user;
    const struct store *s = job->store;
    AUTO(mount_table_done) struct mount_table mounts = { .len = 0 };

    (void)err;
    job->result = store_collect_run(s->root, s->root_fd, s->reader_path, job->scratch, false);
    (void)partials_collect(s->root, PARTIAL_MAX_AGE_MS);
    layers_prune(MOUNT_IDLE_MS, layer_in_use, &mounts);
    return 0;
}

static void store_collect_while_wanted(void *user)
{
    struct store *s = user;

    s->is_collecting = true;
    while (TAKE(s->wants_collection, false)) {
        struct collection_job job = { .store = s, .scratch = s->scratch };

        (void)store_run_job(WORKER_DISK, collection_run, &job, NULL);
        s->swept = s->swept || job.result.swept;
        if (job.result.needs_another)
            loop_timer_start(&s->collect_retry, backoff_delay_ms(RETRY_MS, TIDY_DELAY_MS, s->collect_failures++));
        else
            s->collect_failures = 0;
        store_notify(s);
    }
    s->is_collecting = false;
}

void store_collect(struct store *s)
{
    s->wants_collection = true;
    if (!s->is_collecting)
        fiber_spawn(&s->fibers, s->loop, "image collection", store_collect_while_wanted, s);
}

static void on_collect_retry(struct loop_timer *t)
{
    store_collect(container_of(t, struct store, collect_retry));
}

/* ---- layers ---- */

/* Each write of the index leaves the hidden images out. */
static void store_purge(void *user)
{
    struct store *s = user;
    AUTO(strv_free) char **no_ids = strv_new();
    struct err err = ERR_INIT;

    s->is_purging = true;
    if (store_apply(s, (struct store_change){ .kind = CHANGE_SYNCED, .synced_ids = no_ids }, &err) < 0) {
        s->purge_err = err;
    } else {
        s->hides_images = false;
        store_collect(s);
        while (s->is_collecting)
            (void)store_wait(s, NULL);
    }
    s->is_purging = false;
    store_notify(s);
}

/* A hidden image must leave the index before its missing part is stored again. After a power cut, its record would
 * otherwise vouch for a part that was not synced. Returns READY when the store is ready for new parts. */
static enum store_layer purge_hidden(struct store *s, struct err *err)
{
    if (!s->is_purging && !s->purge_err.code && s->hides_images)
        fiber_spawn(&s->fibers, s->loop, "image purge", store_purge, s);
    if (s->purge_err.code) {
        err_copy(err, &s->purge_err);
        err_clear(&s->purge_err);
        return STORE_LAYER_REFUSED;
    }
    return s->is_purging ? STORE_LAYER_BUSY : STORE_LAYER_READY;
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
    store_collect(s);
    store_reload_if_idle(s); /* The damage may be new, and then this finds the images to hide. */
}

void store_layer_making(struct store *s, const char *chain)
{
    (void)map_put(&s->making, chain, s);
}

void store_layer_ended(struct store *s, const char *chain)
{
    (void)map_remove(&s->making, chain);
}

/* ---- syncing ---- */

struct sync_job {
    int root_fd;
    char **layers;
};

static int sync_run(void *user, struct err *err)
{
    const struct sync_job *job = user;

    effect("image.sync");
    if (syncfs(job->root_fd) < 0)
        return err_errno(err, errno, "sync");
    for (char **layer = job->layers; *layer; layer++)
        layer_synced(*layer);
    return 0;
}

/* After a failure, the images stay unsynced until the next image is added or the store is closed. */
static void store_sync(void *user)
{
    struct store *s = user;
    AUTO(strv_free) char **ids = strv_new();
    AUTO(strv_free) char **layers = strv_new();
    struct err ignored = ERR_INIT;

    for (size_t i = 0; i < s->images.len; i++) {
        const struct stored_image *image = s->images.items[i];

        if (!image->record.unsynced_boot)
            continue;
        strv_push(&ids, image->record.id);
        for (size_t k = 0; k < image->detail.lower_dirs.len; k++)
            strv_push(&layers, image->detail.lower_dirs.items[k]);
    }
    if (!ids[0])
        return;

    s->is_syncing = true;
    if (store_run_job(WORKER_DISK, sync_run, &(struct sync_job){ s->root_fd, layers }, &ignored) == 0)
        (void)store_apply(s, (struct store_change){ .kind = CHANGE_SYNCED, .synced_ids = ids }, &ignored);
    s->is_syncing = false;
}

static void on_sync_timer(struct loop_timer *t)
{
    struct store *s = container_of(t, struct store, sync_timer);

    if (s->is_syncing || !list_empty(&s->changes))
        loop_timer_start(&s->sync_timer, SYNC_DELAY_MS);
    else
        fiber_spawn(&s->fibers, s->loop, "image sync", store_sync, s);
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
               struct err *err)
{
    *s = (struct store){
        .loop = loop,
        .root = xstrdup(root),
        .reader_path = xstrdup(reader_path),
        .read_only = read_only,
        .root_fd = -1,
        .scratch_fd = -1,
        .index_fd = -1,
    };
    fiber_queue_init(&s->changed);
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

static void store_drain(struct store *s)
{
    worker_drain(s->loop);
    while (!fiber_group_is_empty(&s->fibers)) {
        (void)loop_once(s->loop, -1);
        worker_drain(s->loop);
    }
}

void store_close(struct store *s)
{
    const char *key;
    void *value;
    store_drain(s);
    if (!s->read_only) { /* An image that a short command has loaded must survive the next boot too. */
        fiber_spawn(&s->fibers, s->loop, "image sync", store_sync, s);
        store_drain(s);
    }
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
