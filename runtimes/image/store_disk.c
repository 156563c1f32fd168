/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What processes agree upon through the disk alone: the index and the turn to change it, the kernel's list of mounts,
 * and collection. Nothing here knows the loop.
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
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "store.h"

#define TURN_WAIT_MS   30000
#define TURN_LOOK_MS   5
#define READ_TRIES_MAX 20

int store_take_turn(int root_fd, int *ret_fd, struct err *err)
{
    static const struct timespec pause = { .tv_nsec = TURN_LOOK_MS * 1000000L };
    AUTO(close) int fd = openat(root_fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno(err, errno, "open lock");
    for (int waited_ms = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; waited_ms += TURN_LOOK_MS) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return err_errno(err, errno, "lock");
        if (waited_ms > TURN_WAIT_MS)
            return err_set(err, -EBUSY, "another process has changed the store of images for %d s now",
                           TURN_WAIT_MS / 1000);
        (void)nanosleep(&pause, NULL);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

bool store_is_index(int root_fd, int index_fd)
{
    struct stat named, opened;
    bool there = fstatat(root_fd, "index.json", &named, 0) == 0;
    if (index_fd < 0 || !there)
        return index_fd < 0 && !there;
    return fstat(index_fd, &opened) == 0 && file_is_same(&named, &opened);
}

int store_read_index(int root_fd, struct arena *arena, struct image_index *ret, int *ret_fd, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_JSON_BYTES);
    AUTO(close) int fd = openat(root_fd, "index.json", O_RDONLY | O_CLOEXEC);
    char path[32];
    *ret = (struct image_index){ .version = IMAGE_INDEX_VERSION };
    *ret_fd = -1;
    if (fd < 0 && errno == ENOENT) /* nothing yet */
        return 0;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    int rc = fd < 0 ? err_errno(err, errno, "open") : file_read(AT_FDCWD, path, &text, err);
    if (rc == 0)
        rc = json_decode(&image_index_type, buf_str(&text), text.len, NULL, arena, ret, err);
    if (rc == 0 && ret->version != IMAGE_INDEX_VERSION)
        rc = err_set(err, -EOPNOTSUPP, "it has version %lld, only %d is known: a newer oarsman has written it",
                     (long long)ret->version, IMAGE_INDEX_VERSION);
    if (rc < 0) {
        (void)err_wrap(err, "index.json");
        return rc;
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* ---- what of it is whole ---- */

bool store_record_lost(const struct image_record *r)
{
    bool whole = (!r->unsynced_boot || str_eq(r->unsynced_boot, clock_boot_id())) && digest_check(r->id, NULL) == 0 &&
                 digest_check(r->config_digest, NULL) == 0 &&
                 (!r->manifest_digest || digest_check(r->manifest_digest, NULL) == 0);
    for (size_t i = 0; whole && i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        whole = (!l->digest || digest_check(l->digest, NULL) == 0) && (!l->chain || digest_check(l->chain, NULL) == 0);
    }
    return !whole;
}

/* Returns -ENOENT also for a blob that does not match its digest. */
static int read_blob(const char *root, const char *digest, struct buf *ret)
{
    AUTO(free) char *path = blob_file_path(root, digest);
    const int rc = file_read(AT_FDCWD, path, ret, NULL);
    return rc == 0 && !digest_matches(digest, buf_str(ret), ret->len) ? -ENOENT : rc;
}

static int check_layers(const char *root, const struct image_record *r)
{
    for (size_t i = 0; i < r->layers.len; i++) {
        const struct image_layer_record *l = &r->layers.items[i];
        if (!l->chain && !l->digest)
            return -ENOENT;
        AUTO(free) char *path = l->chain ? layer_dir_path(root, l->chain) : blob_file_path(root, l->digest);
        const int rc = path_presence(path, NULL);
        if (rc != PATH_PRESENT)
            return rc < 0 ? rc : -ENOENT;
    }
    return 0;
}

/* NULL: something of it is missing, or the disk may not have kept it. It will be pulled again. *ret_code has the error
 * of a read that failed. */
static struct snapshot *read_image(const char *root, const struct image_record *r, int *ret_code)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf config = BUF_INIT(LIMIT_IMAGE_CONFIG_BYTES);
    AUTO(buf_done) struct buf document = BUF_INIT(LIMIT_IMAGE_MANIFEST_BYTES);
    struct image_document manifest = { .config = NULL };
    struct image_spec spec = { .os = NULL };
    int rc = store_record_lost(r) ? -ENOENT : check_layers(root, r);
    if (rc == 0)
        rc = read_blob(root, r->config_digest, &config);
    if (rc == 0 && r->manifest_digest)
        rc = read_blob(root, r->manifest_digest, &document);
    *ret_code = rc;
    if (rc < 0 || (!r->artifact_type && manifest_decode_spec(buf_str(&config), config.len, arena, &spec, NULL) < 0))
        return NULL;
    if (r->manifest_digest &&
        (manifest_decode(buf_str(&document), document.len, arena, &manifest, NULL) < 0 || manifest_is_index(&manifest)))
        return NULL;
    return snapshot_new(root, r, r->manifest_digest ? &manifest : NULL, r->artifact_type ? NULL : &spec);
}

int store_read_images(const char *root, int root_fd, struct image_set *ret_set, int *ret_fd, struct err *err)
{
    for (int tries = 1;; tries++) {
        AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
        struct image_index index;
        struct image_set set = { .len = 0 };
        int rc = store_read_index(root_fd, arena, &index, ret_fd, err);
        if (rc < 0)
            return rc;
        set.items = xcalloc(index.images.len + 1, sizeof(struct snapshot *));
        /* An image with a bad disk block is pulled again, but a shortage says nothing about any image. */
        for (size_t i = 0; i < index.images.len && !errno_is_shortage(rc); i++)
            if ((set.items[set.len] = read_image(root, &index.images.items[i], &rc)))
                set.len++;
        if (errno_is_shortage(rc)) {
            image_set_done(&set);
            (void)close(TAKE_FD(*ret_fd));
            return err_errno(err, -rc, "read the images");
        }
        /* What is missing may have been taken away while we read: then there is a newer index. */
        if (set.len == index.images.len || tries == READ_TRIES_MAX || store_is_index(root_fd, *ret_fd)) {
            *ret_set = set;
            return 0;
        }
        image_set_done(&set);
        (void)close(TAKE_FD(*ret_fd));
    }
}

/* ---- mounts ---- */

/* "/s/layers/0123/fs", or "0123/fs" where the list escapes something of the path. */
static const char *text_to_find(const char *layer)
{
    const char *at = layer + strlen(layer);
    if (!strpbrk(layer, " \t\n\\:,#"))
        return layer;
    for (int slashes = 0; at > layer; at--)
        if (at[-1] == '/' && ++slashes == 2)
            break;
    return at;
}

/* "… - overlay overlay ro,lowerdir=/…/layers/0123/fs:/…/layers/4567/fs,…", or one option each. */
bool mounted_layer_in(const char *text, const char *layer)
{
    const char *find = layer ? text_to_find(layer) : NULL;
    for (const char *s = text; find && (s = strstr(s, find)); s++)
        if (s > text && strchr("/=:+ ", s[-1]) && strchr(":, \n", s[strlen(find)]))
            return true;
    return false;
}

/* The first path after "lowerdir=" or "lowerdir+="; or the source, where the layers are given as descriptors. */
bool mounted_top_in(const char *text, const char *layer)
{
    static const char kind[] = " - overlay ";
    for (const char *line = text; layer && line && (line = strstr(line, kind)); line = strchr(line, '\n')) {
        const char *end = strchr(line, '\n'), *source = line + strlen(kind);
        const char *first = strstr(line, "lowerdir");
        if (!first || (end && first > end))
            continue;
        first += strcspn(first, "=");
        AUTO(free)
        char *paths = xasprintf(" %.*s %.*s", (int)strcspn(source, " "), source, (int)strcspn(first, ":,\n"), first);
        if (mounted_layer_in(paths, layer))
            return true;
    }
    return false;
}

char *mounted_read(void)
{
    struct buf text = BUF_INIT(LIMIT_IMAGE_MOUNTS_BYTES);
    if (file_read(AT_FDCWD, "/proc/self/mountinfo", &text, NULL) == 0)
        return buf_take(&text);
    buf_done(&text);
    return NULL;
}

/* ---- collection ---- */

struct collection {
    const char *root, *scratch;
    int root_fd;
    unsigned serial;   /* of what is put into scratch/gone */
    struct map wanted; /* paths that the index refers to */
    char *mounts;      /* the kernel's list; NULL: not read yet */
    char *folder;      /* that is being gone through */
    bool layers;       /* its entries are directories of layers */
};

static void want(struct collection *c, char *path) /* takes path */
{
    (void)map_put(&c->wanted, path, c);
    free(path);
}

/* An index, and those that it leads to. */
static void want_index(struct collection *c, const char *digest, unsigned depth)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf data = BUF_INIT(LIMIT_IMAGE_MANIFEST_BYTES);
    AUTO(free) char *path = blob_file_path(c->root, digest);
    struct image_document index;
    if (depth > LIMIT_IMAGE_INDEX_DEPTH || file_read(AT_FDCWD, path, &data, NULL) < 0 ||
        manifest_decode(buf_str(&data), data.len, arena, &index, NULL) < 0 || !manifest_is_index(&index))
        return;
    want(c, TAKE_PTR(path));
    for (size_t i = 0; i < index.manifests.len; i++)
        want_index(c, index.manifests.items[i].digest, depth + 1);
}

static int read_wanted(struct collection *c)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(close) int index_fd = -1;
    struct image_index index;
    int rc = store_read_index(c->root_fd, arena, &index, &index_fd, NULL);
    for (size_t i = 0; rc == 0 && i < index.images.len; i++) {
        const struct image_record *r = &index.images.items[i];
        if (store_record_lost(r))
            continue;
        want(c, blob_file_path(c->root, r->config_digest));
        if (r->manifest_digest)
            want(c, blob_file_path(c->root, r->manifest_digest));
        for (size_t k = 0; k < r->digests.len; k++) {
            const char *at = strrchr(r->digests.items[k], '@');
            if (at && digest_check(at + 1, NULL) == 0)
                want_index(c, at + 1, 1);
        }
        for (size_t k = 0; k < r->layers.len; k++) {
            const struct image_layer_record *l = &r->layers.items[k];
            if (l->chain || l->digest)
                want(c, l->chain ? layer_dir_path(c->root, l->chain) : blob_file_path(c->root, l->digest));
        }
    }
    return rc;
}

static int collect_one(int dirfd, const char *name, void *user)
{
    struct collection *c = user;
    AUTO(free) char *path = xasprintf("%s/%s", c->folder, name);
    AUTO(free) char *fs = xasprintf("%s/fs", path);
    AUTO(close) int fd = -1;
    (void)dirfd;
    if (map_get(&c->wanted, path))
        return 0;
    /* First the lock, then the mounts: a process that mounts a layer holds it until the kernel's list has it. */
    int rc = file_hold(c->layers ? fs : path, true, &fd);
    if (rc < 0 && !(c->layers && rc == -ENOENT)) /* half a layer can go */
        return 0;
    if (c->layers && !c->mounts)
        c->mounts = mounted_read();
    if (c->layers && (!c->mounts || mounted_layer_in(c->mounts, fs)))
        return 0;
    /* Into a folder of our own, at once: whatever is there is gone for others, and can be removed in peace. */
    AUTO(free) char *target = xasprintf("%s/gone-%u", c->scratch, ++c->serial);
    effect("image.collect");
    (void)rename(path, target); /* what stays does no harm */
    return 0;
}

static int discard_gone(int dirfd, const char *name, void *user)
{
    const struct collection *c = user;
    AUTO(free) char *path = xasprintf("%s/%s", c->scratch, name);
    (void)dirfd;
    effect("image.discard");
    if (str_has_prefix(name, "gone-"))
        (void)path_remove_tree(path, NULL); /* the end of this process takes it */
    return 0;
}

/* Decided from what is on the disk in this moment: this process knows no better than any other what is in use. */
void store_collect_run(const char *root, int root_fd, const char *scratch)
{
    static const char *const folders[] = { "layers", "blobs/sha256", "blobs/sha512",
                                           "ingest" /* those of running processes are held */ };
    struct collection c = { .root = root, .scratch = scratch, .root_fd = root_fd };
    int turn_fd = -1;
    if (store_take_turn(root_fd, &turn_fd, NULL) < 0)
        return;
    int rc = read_wanted(&c);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(folders); i++) {
        c.folder = xasprintf("%s/%s", root, folders[i]);
        c.layers = i == 0;
        (void)path_each(c.folder, collect_one, &c, NULL);
        free(c.folder);
    }
    (void)close(turn_fd);
    if (rc == 0)
        (void)path_each(scratch, discard_gone, &c, NULL);
    map_done(&c.wanted);
    free(c.mounts);
}
