/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store_disk.c - the on-disk state through which processes share the store: the index and its lock, the mount table,
 * and garbage collection. Nothing here uses the event loop.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/layers.h"
#include "manifest/fields_reader.h"
#include "partial/partial.h"
#include "selinux_labels/policy.h"
#include "selinux_labels/relabel.h"
#include "store.h"

#define INDEX_BACKUP   "index.json.backup"
#define EROFS_BOOT     "erofs"
#define LOCK_WAIT_MS   30000
#define LOCK_POLL_MS   5
#define READ_TRIES_MAX 20
#define SCRATCH_TRIES  16

/*
 * The collection of another process can take the directory before it is locked. Another one is created then.
 *
 * New layers inherit the directory's SELinux label. Containers must be able to read that label, because mprotect(2)
 * checks the layer's own file and not that of the overlay.
 */
static int make_scratch(const char *root, struct store_directories *d, struct err *err)
{
    int rc = -EBUSY;
    for (int i = 0; i < SCRATCH_TRIES && (rc == -EBUSY || rc == -ENOENT); i++) {
        AUTO(free) char *path = xasprintf("%s/ingest/XXXXXX", root);
        effect("image.scratch");
        if (!mkdtemp(path))
            return err_errno(err, errno, "mkdir %s", path);
        rc = selinux_relabel_file(path, selinux_readonly_label(), NULL);
        if (rc == 0)
            rc = file_hold(path, true, &d->scratch_fd);
        if (rc == 0)
            d->scratch = TAKE_PTR(path);
    }
    return rc < 0 ? err_errno(err, -rc, "prepare a directory in %s/ingest", root) : 0;
}

int store_create_directories(const char *root, struct store_directories *d, struct err *err)
{
    static const char *const dirs[] = { "/blobs/sha256", "/blobs/sha512", "/layers", "/ingest", "/fields", "/partial" };
    int rc = path_mkdirs(root, 0700, err);
    if (rc < 0)
        return rc;
    if (d->root_fd < 0)
        d->root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (d->root_fd < 0)
        return err_errno(err, errno, "open %s", root);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(dirs); i++) {
        AUTO(free) char *path = xasprintf("%s%s", root, dirs[i]);
        rc = path_mkdirs(path, 0700, err);
    }
    return rc < 0 ? rc : make_scratch(root, d, err);
}

int store_take_turn(int root_fd, int *ret_fd, struct err *err)
{
    static const struct timespec pause = { .tv_nsec = LOCK_POLL_MS * 1000000L };
    AUTO(close) int fd = openat(root_fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EROFS)
        fd = openat(root_fd, "lock", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open lock");
    for (int waited_ms = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; waited_ms += LOCK_POLL_MS) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return err_errno(err, errno, "lock");
        if (waited_ms > LOCK_WAIT_MS)
            return err_set(err, -EBUSY, "another process has held the image store lock for %d s", LOCK_WAIT_MS / 1000);
        (void)nanosleep(&pause, NULL);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

bool store_is_index(int root_fd, int index_fd)
{
    struct stat named, opened;
    bool exists = fstatat(root_fd, "index.json", &named, 0) == 0;
    if (index_fd < 0 || !exists)
        return index_fd < 0 && !exists;
    return fstat(index_fd, &opened) == 0 && file_is_same(&named, &opened);
}

static bool sync_file(int root_fd, const char *name)
{
    AUTO(close) int fd = openat(root_fd, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    if (fsync(fd) != 0)
        return false;
    return fsync(root_fd) == 0;
}

static void sync_backup(int root_fd)
{
    if (!sync_file(root_fd, INDEX_BACKUP))
        (void)unlinkat(root_fd, INDEX_BACKUP, 0); /* Without a backup, the next write waits for the disk. */
}

static bool may_skip_sync(int root_fd)
{
    return faccessat(root_fd, INDEX_BACKUP, F_OK, 0) == 0 ||
           (faccessat(root_fd, "index.json", F_OK, 0) < 0 && errno == ENOENT);
}

/* An fsync() queues behind the layers that the kernel is writing out, which delays a container by seconds. */
int store_write_index(const char *root, int root_fd, const struct buf *text, bool sync_follows, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/index.json", root);
    if (sync_follows && may_skip_sync(root_fd)) {
        if (file_write_atomic(AT_FDCWD, path, text->data, text->len, 0600, 0, NULL) == 0)
            return 0;
    }
    const int rc = state_file_save(path, text->data, text->len, FILE_SYNC, err);
    if (rc < 0)
        return rc;
    sync_backup(root_fd);
    return 0;
}

struct image_record store_record_for_index(const struct image_record *r)
{
    struct image_record stored = *r;
    if (stored.unsynced_boot)
        return stored;
    for (size_t i = 0; i < r->layers.len; i++)
        if (r->layers.items[i].is_erofs)
            stored.unsynced_boot = EROFS_BOOT;
    return stored;
}

struct index_parsing {
    struct arena *arena;
    struct image_index *index;
};

static int parse_index(void *user, const char *text, size_t len, struct err *err)
{
    const struct index_parsing *parsing = user;
    struct image_index index;
    int rc = json_decode(&image_index_type, text, len, NULL, parsing->arena, &index, err);
    if (rc == 0 && index.version != IMAGE_INDEX_VERSION)
        rc = err_set(err, -EINVAL, "unknown version %lld", (long long)index.version);
    for (size_t i = 0; rc == 0 && i < index.images.len; i++) {
        struct image_record *r = (struct image_record *)(uintptr_t)&index.images.items[i];
        if (str_eq(r->unsynced_boot, EROFS_BOOT))
            r->unsynced_boot = NULL;
    }
    if (rc == 0)
        *parsing->index = index;
    return rc;
}

/* Returns the results of state_file_load(). */
static int load_index(const char *root, unsigned flags, struct arena *arena, struct image_index *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/index.json", root);
    struct index_parsing parsing = { arena, ret };
    const struct state_file file = { .path = path,
                                     .max_bytes = LIMIT_JSON_BYTES,
                                     .version = IMAGE_INDEX_VERSION,
                                     .flags = STATE_FILE_BACKUP | flags,
                                     .parse = parse_index,
                                     .user = &parsing };
    *ret = (struct image_index){ .version = IMAGE_INDEX_VERSION };
    return state_file_load(&file, err);
}

/* A load copies the index over a backup that differs, or the reverse. One of them must be on the disk at all times. */
void store_repair_index(const char *root, int root_fd)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(free) char *path = xasprintf("%s/index.json", root), *backup = xasprintf("%s/" INDEX_BACKUP, root);
    AUTO(close) int lock_fd = -1;
    struct image_index index;
    if (store_take_turn(root_fd, &lock_fd, NULL) < 0)
        return;
    const struct file_stamp before = file_stamp(backup);
    if (file_stamp(path).modified_wall_ns >= before.modified_wall_ns)
        (void)sync_file(root_fd, "index.json");
    (void)load_index(root, 0, arena, &index, NULL); /* The next read reports an error. */
    const struct file_stamp after = file_stamp(backup);
    if (!file_stamp_eq(&before, &after))
        sync_backup(root_fd);
}

/* The descriptor is opened first. If another process replaces the index in between, the content is newer than the
 * descriptor, and store_is_index() makes the caller read again. */
static int read_index(const char *root, int root_fd, struct arena *arena, struct image_index *ret, int *ret_fd,
                      struct err *err)
{
    AUTO(close) int fd = openat(root_fd, "index.json", O_RDONLY | O_CLOEXEC);
    *ret = (struct image_index){ .version = IMAGE_INDEX_VERSION };
    *ret_fd = -1;
    if (fd < 0)
        return errno == ENOENT || root_fd < 0 ? 0 : err_errno(err, errno, "open index.json");
    const int rc = load_index(root, STATE_FILE_READ_ONLY, arena, ret, err);
    if (rc < 0)
        return rc;
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* ---- integrity checks ---- */

bool store_record_lost(const struct image_record *r)
{
    if (r->unsynced_boot && !str_eq(r->unsynced_boot, clock_boot_id()))
        return true;
    if (digest_check(r->id, NULL) != 0 || digest_check(r->config_digest, NULL) != 0)
        return true;
    if (r->manifest_digest && digest_check(r->manifest_digest, NULL) != 0)
        return true;
    for (size_t i = 0; i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        if (l->digest && digest_check(l->digest, NULL) != 0)
            return true;
        if (l->chain && digest_check(l->chain, NULL) != 0)
            return true;
    }
    return false;
}

struct blob_reading {
    const char *digest;
    struct buf *text;
};

static int parse_blob(void *user, const char *text, size_t len, struct err *err)
{
    const struct blob_reading *reading = user;
    if (!digest_matches(reading->digest, text, len))
        return err_set(err, -EBADMSG, "its content does not match its digest");
    buf_add(reading->text, text, len);
    return 0;
}

/* Returns the results of state_file_load(). */
static int read_blob(const char *root, const char *digest, unsigned flags, struct buf *ret, struct err *err)
{
    AUTO(free) char *path = blob_file_path(root, digest);
    struct blob_reading reading = { digest, ret };
    const struct state_file file = {
        .path = path, .max_bytes = ret->max_bytes, .flags = flags, .parse = parse_blob, .user = &reading
    };
    return state_file_load(&file, err);
}

/* Returns the results of state_file_load(). A layer that is stored as a blob is too large to hash at each start. */
static int check_layer(const char *root, const struct image_layer_record *l, unsigned flags, struct err *err)
{
    struct stat st;
    if (!l->chain && !l->digest)
        return STATE_FILE_ABSENT;
    AUTO(free) char *path = layer_record_path(root, l);
    if (stat(path, &st) < 0)
        return errno == ENOENT || errno == ENOTDIR ? STATE_FILE_ABSENT : err_errno(err, errno, "%s", path);
    const char *defect = l->chain && !S_ISDIR(st.st_mode) ? layer_defect(path) : NULL;
    if (defect) { /* The file stays until a pull needs the store, because another kernel may be able to mount it. */
        state_file_set_aside(path, STATE_FILE_READ_ONLY, defect);
        return STATE_FILE_DAMAGED;
    }
    if (l->chain || l->size <= 0 || st.st_size == l->size)
        return 0;
    state_file_set_aside(path, flags, "its size does not match the layer's size");
    return STATE_FILE_DAMAGED;
}

/* *ret stays NULL if a part of the image is missing or damaged, or if the disk may have lost it. The image is then
 * pulled again. */
static int read_image(const struct fields_reader *reader, const struct image_record *r, unsigned flags,
                      struct stored_image **ret, struct err *err)
{
    const char *root = reader->root;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    AUTO(buf_done) struct buf config = BUF_INIT(LIMIT_IMAGE_CONFIG_BYTES);
    AUTO(buf_done) struct buf document = BUF_INIT(LIMIT_IMAGE_MANIFEST_BYTES);
    struct image_fields manifest = { .manifest.config = NULL };
    struct image_fields spec = { .spec.os = NULL };
    int rc = store_record_lost(r) ? STATE_FILE_ABSENT : 0;
    for (size_t i = 0; rc == 0 && i < r->layers.len; i++)
        rc = check_layer(root, &r->layers.items[i], flags, err);
    if (rc == 0)
        rc = read_blob(root, r->config_digest, flags, &config, err);
    if (rc == 0 && r->manifest_digest)
        rc = read_blob(root, r->manifest_digest, flags, &document, err);
    if (errno_is_shortage(rc))
        return rc;
    err_clear(err); /* An image with a bad disk block is pulled again, but a shortage says nothing about any image. */
    if (rc != 0)
        return 0;
    if (!r->artifact_type)
        rc = fields_read_stored(reader, FIELDS_OF_STORED_CONFIG, r->config_digest, &config, arena, &spec, err);
    if (rc == 0 && r->manifest_digest)
        rc = fields_read_stored(reader, FIELDS_OF_MANIFEST, r->manifest_digest, &document, arena, &manifest, err);
    if (rc < 0)
        return rc;
    err_clear(err);
    if (rc == FIELDS_INVALID || manifest_is_index(&manifest.manifest))
        return 0;
    *ret =
        stored_image_new(root, r, r->manifest_digest ? &manifest.manifest : NULL, r->artifact_type ? NULL : &spec.spec);
    return 0;
}

int store_read_images(const char *root, int root_fd, const char *reader_path, bool read_only, struct image_set *ret_set,
                      int *ret_fd, bool *hides, struct err *err)
{
    const struct fields_reader reader = { .root = root, .program = reader_path, .read_only = read_only };
    const unsigned flags = STATE_FILE_CACHE | (read_only ? STATE_FILE_READ_ONLY : 0);
    for (int tries = 1;; tries++) {
        AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
        AUTO(close) int fd = -1;
        struct image_index index;
        struct image_set set = { .len = 0 };
        bool hidden = false;
        int rc = read_index(root, root_fd, arena, &index, &fd, err);
        if (rc < 0)
            return rc;
        set.items = xcalloc(index.images.len + 1, sizeof(struct stored_image *));
        for (size_t i = 0; rc == 0 && i < index.images.len; i++) {
            rc = read_image(&reader, &index.images.items[i], flags, &set.items[set.len], err);
            if (set.items[set.len])
                set.len++;
            else if (!store_record_lost(&index.images.items[i]))
                hidden = true;
        }
        /* A missing image may have been removed during the read. There is a newer index in that case. */
        const bool is_final = set.len == index.images.len || tries == READ_TRIES_MAX;
        if (rc == 0 && (is_final || store_is_index(root_fd, fd))) {
            *hides = *hides || hidden;
            *ret_set = set;
            *ret_fd = TAKE_FD(fd);
            return 0;
        }
        image_set_done(&set);
        if (rc < 0)
            return rc;
    }
}

/* ---- mounts ---- */

/* Returns "/s/layers/0123/fs", or only "0123/fs" if mountinfo would escape a character of the path. */
static const char *text_to_find(const char *layer)
{
    const char *at = layer + strlen(layer);
    if (!strpbrk(layer, " \t\n\\:,#"))
        return layer;
    for (int slashes = 0; at > layer; at--) {
        if (at[-1] == '/')
            slashes++;
        if (slashes == 2)
            break;
    }
    return at;
}

/* Matches a whole path, or one in "ro,lowerdir=/…/layers/0123/fs:/…/layers/4567/fs,…" or in one option per layer. */
static bool field_names_layer(const char *field, const char *layer)
{
    const char *find = text_to_find(layer);
    for (const char *s = field; (s = strstr(s, find)); s++) {
        const char next = s[strlen(find)];
        const bool begins_name = s == field || strchr("/=:+", s[-1]);
        const bool ends_name = !next || strchr(":,", next);
        if (begins_name && ends_name)
            return true;
    }
    return false;
}

bool mounted_layer_in(const struct mount_table *mounts, const char *layer)
{
    if (!layer)
        return false;
    for (size_t i = 0; i < mounts->len; i++) {
        const struct mount_entry *m = &mounts->entries[i];
        if (field_names_layer(m->options, layer) || field_names_layer(m->source, layer) ||
            field_names_layer(m->root, layer) || field_names_layer(m->point, layer))
            return true;
    }
    return false;
}

/* The top layer is the first path after "lowerdir=" or "lowerdir+=". If the layers were passed as descriptors, it is
 * the mount source. */
bool mounted_top_in(const struct mount_table *mounts, const char *layer)
{
    if (!layer)
        return false;
    for (size_t i = 0; i < mounts->len; i++) {
        const struct mount_entry *m = &mounts->entries[i];
        const char *lower = str_eq(m->type, "overlay") ? strstr(m->options, "lowerdir") : NULL;
        if (!lower)
            continue;
        AUTO(free) char *first = xstrndup(lower, strcspn(lower, ":,"));
        if (field_names_layer(first, layer) || field_names_layer(m->source, layer))
            return true;
    }
    return false;
}

/* ---- collection ---- */

struct collection {
    const char *root, *scratch, *reader_path;
    bool quick;                /* Nothing is deleted but single files. */
    bool found;                /* There is something to collect. */
    bool incomplete;           /* A step has failed with a transient error. */
    bool left;                 /* Some garbage may remain. */
    unsigned serial;           /* It numbers the scratch/gone-N entries. */
    struct map referenced;     /* The index refers to these paths. */
    struct map visited;        /* These blobs have been tried as image indexes. */
    struct mount_table mounts; /* It is read when it is first needed. */
    char *dir;                 /* This directory is being scanned. */
    bool layers;               /* The entries of dir are layer directories. */
};

static int track_transient_error(struct collection *c, int rc)
{
    c->incomplete = c->incomplete || errno_is_transient(rc);
    return rc;
}

static void mark_referenced(struct collection *c, char *path) /* takes path */
{
    (void)map_put(&c->referenced, path, c);
    free(path);
}

/* Marks an image index and its nested indexes as referenced. */
static void mark_index_referenced(struct collection *c, const char *digest, unsigned depth)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf data = BUF_INIT(LIMIT_IMAGE_MANIFEST_BYTES);
    AUTO(free) char *path = blob_file_path(c->root, digest);
    const struct fields_reader reader = { .root = c->root, .program = c->reader_path };
    struct image_fields fields;
    struct err err = ERR_INIT;
    if (depth > LIMIT_IMAGE_INDEX_DEPTH || map_get(&c->referenced, path) || map_get(&c->visited, path))
        return;
    (void)map_put(&c->visited, path, c);
    int rc = track_transient_error(c, file_read(AT_FDCWD, path, &data, NULL));
    if (errno_is_transient(rc))
        mark_referenced(c, TAKE_PTR(path));
    if (rc < 0 || !digest_matches(digest, buf_str(&data), data.len))
        return;
    rc = track_transient_error(c, fields_read_stored(&reader, FIELDS_OF_MANIFEST, digest, &data, arena, &fields, &err));
    if (rc < 0) /* It may be an index. */
        mark_referenced(c, TAKE_PTR(path));
    if (rc != 0 || !manifest_is_index(&fields.manifest))
        return;
    mark_referenced(c, TAKE_PTR(path));
    for (size_t i = 0; i < fields.manifest.manifests.len; i++)
        mark_index_referenced(c, fields.manifest.manifests.items[i].digest, depth + 1);
}

/* A pull that was killed after it had stored its image leaves these files, and so does a failed removal. */
static void remove_partials_of_image(struct collection *c, const struct image_record *image)
{
    for (size_t i = 0; i < image->digests.len; i++) {
        const char *name = image->digests.items[i];
        AUTO(free) char *repository = xstrndup(name, strcspn(name, "@"));

        for (size_t k = 0; k < image->layers.len; k++) {
            const struct image_layer_record *layer = &image->layers.items[k];

            if (!layer->digest || layer->size < PARTIAL_MIN_BYTES)
                continue;
            AUTO(free) char *path = partial_path(c->root, repository, layer->digest);
            (void)track_transient_error(c, partial_remove_if_unused(path));
        }
    }
}

static int read_referenced_paths(struct collection *c)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct image_index index;
    int rc = load_index(c->root, STATE_FILE_READ_ONLY, arena, &index, NULL);
    if (rc == STATE_FILE_ABSENT)
        rc = 0;
    const bool has_partials = partials_may_exist(c->root);
    for (size_t i = 0; rc == 0 && i < index.images.len; i++) {
        const struct image_record *r = &index.images.items[i];
        if (store_record_lost(r))
            continue;
        if (has_partials)
            remove_partials_of_image(c, r);
        mark_referenced(c, blob_file_path(c->root, r->config_digest));
        if (r->manifest_digest)
            mark_referenced(c, blob_file_path(c->root, r->manifest_digest));
        for (size_t k = 0; k < r->digests.len; k++) {
            const char *at = strrchr(r->digests.items[k], '@');
            if (at && digest_check(at + 1, NULL) == 0)
                mark_index_referenced(c, at + 1, 1);
        }
        for (size_t k = 0; k < r->layers.len; k++) {
            const struct image_layer_record *l = &r->layers.items[k];
            if (l->chain || l->digest)
                mark_referenced(c, l->chain ? layer_dir_path(c->root, l->chain) : blob_file_path(c->root, l->digest));
        }
    }
    return rc;
}

/* On a full disk there may be no scratch directory, or no block for another name in it. A layer first loses its lower
 * directory in one step, so that no pull can take a partly deleted one. */
static void collect_in_place(struct collection *c, const char *path, const char *fs)
{
    AUTO(free) char *gone = xasprintf("%s/rm", path);
    /* An EROFS layer is a single file. Unlinking it needs no free block. */
    if (c->layers) {
        int rc = unlink(fs);
        if (rc < 0)
            rc = rename(fs, gone);
        if (rc < 0)
            rc = track_transient_error(c, -errno);
        if (rc < 0 && rc != -ENOENT) {
            c->left = true;
            return;
        }
    }
    if (unlink(path) == 0)
        return;
    if (!c->layers && errno != EISDIR && errno != ENOENT)
        c->left = true;
    if (!c->quick)
        (void)track_transient_error(c, path_remove_tree(path, NULL));
}

static int collect_one(int dirfd, const char *name, void *user)
{
    struct collection *c = user;
    AUTO(free) char *path = xasprintf("%s/%s", c->dir, name);
    AUTO(free) char *fs = xasprintf("%s/fs", path);
    AUTO(close) int fd = -1;
    (void)dirfd;
    if (map_get(&c->referenced, path))
        return 0;
    /* Lock before reading the mounts. A process that mounts a layer holds its lock until mountinfo shows it. */
    int rc = track_transient_error(c, file_hold(c->layers ? fs : path, true, &fd));
    if (rc < 0 && rc != -ENOENT && rc != -ENOTDIR && rc != -EBUSY)
        c->left = true;
    if (rc < 0 && !(c->layers && rc == -ENOENT)) /* An incomplete layer can be removed. */
        return 0;
    if (c->layers && !c->mounts.text) {
        if (mount_table_read(&c->mounts, NULL) < 0)
            c->incomplete = c->left = true;
    }
    if (c->layers && (!c->mounts.text || mounted_layer_in(&c->mounts, fs)))
        return 0;
    /* The rename hides the entry from other processes atomically, so it can be deleted later without the lock. */
    AUTO(free) char *target = c->scratch ? xasprintf("%s/gone-%u", c->scratch, ++c->serial) : NULL;
    c->found = true;
    effect("image.collect");
    if (!target) {
        collect_in_place(c, path, fs);
        return 0;
    }
    if (rename(path, target) < 0)
        collect_in_place(c, path, fs);
    return 0;
}

static int discard_gone(int dirfd, const char *name, void *user)
{
    struct collection *c = user;
    AUTO(free) char *path = xasprintf("%s/%s", c->scratch, name);
    (void)dirfd;
    effect("image.discard");
    if (str_has_prefix(name, "gone-"))
        (void)track_transient_error(c, path_remove_tree(path, NULL));
    return 0;
}

/* The decision rests only on the current disk state, because other processes use the store too. */
struct collect_result store_collect_run(const char *root, int root_fd, const char *reader_path, const char *scratch,
                                        bool quick)
{
    static const char *const dirs[] = { "layers", "blobs/sha256", "blobs/sha512",
                                        "ingest" /* Running processes lock their entries. */ };
    struct collection c = { .root = root, .scratch = scratch, .reader_path = reader_path, .quick = quick };
    const bool discards = scratch && !quick;
    int lock_fd = -1;
    if (discards) /* These are left by a quick run. */
        (void)path_each(scratch, discard_gone, &c, NULL);
    if (track_transient_error(&c, store_take_turn(root_fd, &lock_fd, NULL)) < 0)
        return (struct collect_result){ .needs_another = c.incomplete };
    int rc = track_transient_error(&c, read_referenced_paths(&c));
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(dirs); i++) {
        c.dir = xasprintf("%s/%s", root, dirs[i]);
        c.layers = i == 0;
        if (track_transient_error(&c, path_each(c.dir, collect_one, &c, NULL)) < 0)
            c.left = true;
        free(c.dir);
    }
    fields_collect(root);
    (void)close(lock_fd);
    if (discards)
        (void)track_transient_error(&c, path_each(scratch, discard_gone, &c, NULL));
    map_done(&c.referenced);
    map_done(&c.visited);
    mount_table_done(&c.mounts);
    const bool needs_another = c.incomplete || (quick && c.found);
    return (struct collect_result){ .needs_another = needs_another, .swept = rc == 0 && !c.left };
}
