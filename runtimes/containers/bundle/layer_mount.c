/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layer_mount.c - mounts each EROFS layer at its first use, and drops the mounts that are no longer used.
 *
 * The mounts are ro,nodev,nosuid. Set-ID programs still work, because the flags of the overlay count. After the sync
 * that follows a pull, the file's pages are dropped and the mount switches to direct I/O, so that content is cached
 * once. A kernel without EROFS's option "directio" caches it twice.
 */
#include "layer_mount.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/layers.h"
#include "erofs.h"

#define MARK_ATTRIBUTE "trusted.oarsman.erofs"
#define SIZE_DEFECT    "its size or the kernel's page size has changed"
#define KEY_BYTES      48

struct layer_mount {
    char key[KEY_BYTES]; /* The file's device and inode, which are not reused while the mount exists. */
    char *layer;
    struct layer_slot slot;
    int loop;
    /* table_lock protects the following members. */
    unsigned refs;
    bool direct;
    bool wanted; /* A caller other than layer_root_isolate() has used the mount. */
    int64_t used_ms;
};

/* The loop thread takes table_lock, so no system call is made with it. */
static pthread_mutex_t table_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t mounted = PTHREAD_COND_INITIALIZER;
static struct map table = MAP_INIT;
static struct map mounting = MAP_INIT; /* It has the paths of the files that a thread is mounting now. */
static _Atomic enum layer_mount_method mount_method;

/* ---- marks ---- */

/* The block size of a layer is the page size, and a kernel with another one may not mount it. */
static char *mark_for(int64_t bytes)
{
    return xasprintf("%lld %ld", (long long)bytes, sysconf(_SC_PAGESIZE));
}

int layer_file_mark(const char *path, int64_t *ret_bytes, struct err *err)
{
    struct stat st;

    if (lstat(path, &st) < 0)
        return err_errno(err, errno, "%s", path);
    AUTO(free) char *mark = mark_for(st.st_size);
    if (lsetxattr(path, MARK_ATTRIBUTE, mark, strlen(mark), 0) < 0)
        return err_errno(err, errno, "set " MARK_ATTRIBUTE " on %s", path);
    *ret_bytes = st.st_size;
    return 0;
}

/* Returns 0 for a marked file, -ENOTDIR for an unmarked one, and -EBADMSG for a mismatched mark. */
static int layer_file_check(const char *path, int64_t bytes)
{
    AUTO(free) char *expected = mark_for(bytes);
    char mark[48] = "";

    if (getxattr(path, MARK_ATTRIBUTE, mark, sizeof(mark) - 1) < 0)
        return errno == ENODATA || errno == EOPNOTSUPP ? -ENOTDIR : -errno;
    return str_eq(mark, expected) ? 0 : -EBADMSG;
}

/* Returns 0, -ENODEV, or another error that says nothing about the kernel. */
static int kernel_erofs_support(void)
{
    static atomic_int known = 1;

    if (known <= 0)
        return known;
    AUTO(close) int fd = fsopen("erofs", FSOPEN_CLOEXEC);
    const int rc = fd < 0 ? -errno : 0;
    if (rc == 0 || rc == -ENODEV)
        known = rc;
    return rc;
}

const char *layer_defect(const char *layer)
{
    struct stat st;

    if (stat(layer, &st) < 0 || !S_ISREG(st.st_mode))
        return NULL;
    const int support = kernel_erofs_support();
    if (support < 0) /* A process that may not mount does not see the mark either. */
        return support == -ENODEV ? "this kernel has no EROFS" : NULL;
    const int rc = layer_file_check(layer, st.st_size);
    if (rc == -EBADMSG)
        return SIZE_DEFECT;
    if (rc == -ENOTDIR)
        return "it lacks the attribute " MARK_ATTRIBUTE;
    return NULL;
}

/* ---- the table ---- */

static void inode_key(const struct stat *st, char ret[KEY_BYTES])
{
    (void)snprintf(ret, KEY_BYTES, "%llx:%llx", (unsigned long long)st->st_dev, (unsigned long long)st->st_ino);
}

static struct layer_mount *table_ref(const struct stat *st)
{
    char key[KEY_BYTES];

    inode_key(st, key);
    (void)pthread_mutex_lock(&table_lock);
    struct layer_mount *m = map_get(&table, key);
    if (m)
        m->refs++;
    (void)pthread_mutex_unlock(&table_lock);
    return m;
}

struct layer_mount *layer_mount_unref(struct layer_mount *m)
{
    if (!m)
        return NULL;
    (void)pthread_mutex_lock(&table_lock);
    m->refs--;
    (void)pthread_mutex_unlock(&table_lock);
    return NULL;
}

/* Takes the caller's reference. The mount stays if it has another one. */
static void table_drop(struct layer_mount *m, bool even_if_wanted)
{
    (void)pthread_mutex_lock(&table_lock);
    const bool last = --m->refs == 0 && (even_if_wanted || !m->wanted);
    if (last)
        (void)map_remove(&table, m->key);
    if (map_len(&table) == 0)
        map_done(&table);
    (void)pthread_mutex_unlock(&table_lock);
    if (!last)
        return;
    layer_ns_detach(&m->slot);
    free(m->layer);
    free(m);
}

bool layers_any_mounted(void)
{
    (void)pthread_mutex_lock(&table_lock);
    const bool any = map_len(&table) > 0;
    (void)pthread_mutex_unlock(&table_lock);
    return any;
}

const struct layer_slot *layer_mount_slot(const struct layer_mount *m)
{
    return &m->slot;
}

/* ---- mounting ---- */

void layers_set_mount_method(enum layer_mount_method method)
{
    mount_method = method;
}

enum layer_mount_method layers_mount_method(void)
{
    return mount_method;
}

static int mount_erofs(int file_fd, bool direct, int *ret_mount_fd, int *ret_loop, struct err *err)
{
    *ret_loop = EROFS_NO_LOOP;
    const enum layer_mount_method method = mount_method;
    if (method != LAYER_MOUNT_LOOP) {
        const int rc = erofs_mount_file(file_fd, direct, ret_mount_fd, err);

        if (rc == 0 || rc == -ENODEV || errno_is_transient(rc) || method == LAYER_MOUNT_FILE_ONLY)
            return rc;
        err_clear(err);
        if (rc == -ENOTBLK)
            mount_method = LAYER_MOUNT_LOOP;
    }
    return erofs_mount_loop(file_fd, direct, ret_mount_fd, ret_loop, err);
}

/* Threads that need the same file are serialized, so that it is mounted once. Other files do not wait. */
static void begin_mounting(const char *layer)
{
    (void)pthread_mutex_lock(&table_lock);
    while (map_get(&mounting, layer))
        (void)pthread_cond_wait(&mounted, &table_lock);
    (void)map_put(&mounting, layer, &mounting);
    (void)pthread_mutex_unlock(&table_lock);
}

static void end_mounting(const char *layer)
{
    (void)pthread_mutex_lock(&table_lock);
    (void)map_remove(&mounting, layer);
    if (map_len(&mounting) == 0)
        map_done(&mounting);
    (void)pthread_cond_broadcast(&mounted);
    (void)pthread_mutex_unlock(&table_lock);
}

static int mount_create(const char *layer, bool direct, struct layer_mount **ret, struct err *err)
{
    AUTO(close) int file_fd = open(layer, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY), mount_fd = -1;
    AUTO(free) struct layer_mount *m = NEW(struct layer_mount);
    struct stat st;

    if (file_fd < 0 || fstat(file_fd, &st) < 0)
        return err_errno(err, errno, "open");
    *ret = table_ref(&st);
    if (*ret)
        return 0;
    AUTO(free) char *opened = xasprintf("/proc/self/fd/%d", file_fd);
    int rc = layer_file_check(opened, st.st_size);
    if (rc == -EBADMSG)
        return err_set(err, rc, SIZE_DEFECT);
    if (rc < 0)
        return err_errno(err, -rc, "open");
    rc = mount_erofs(file_fd, direct, &mount_fd, &m->loop, err);
    if (rc == 0)
        rc = layer_ns_attach(mount_fd, &m->slot, err);
    if (rc < 0)
        return rc;
    inode_key(&st, m->key);
    m->layer = xstrdup(layer);
    m->refs = 1;
    m->direct = direct;
    m->used_ms = clock_boot_ms();
    (void)pthread_mutex_lock(&table_lock);
    (void)map_put(&table, m->key, m);
    (void)pthread_mutex_unlock(&table_lock);
    *ret = TAKE_PTR(m);
    return 0;
}

static int mount_ref(const char *layer, bool direct, struct layer_mount **ret, struct err *err)
{
    struct stat st;

    if (stat(layer, &st) < 0)
        return err_errno(err, errno, "image layer %s", layer);
    *ret = table_ref(&st);
    if (*ret)
        return 0;
    if (!S_ISREG(st.st_mode) || layer_file_check(layer, st.st_size) == -ENOTDIR)
        return err_errno(err, ENOTDIR, "open %s", layer);
    begin_mounting(layer);
    const int rc = mount_create(layer, direct, ret, err);
    end_mounting(layer);
    if (rc < 0)
        (void)err_wrap(err, "image layer %s", layer);
    return rc;
}

static void mark_wanted(struct layer_mount *m)
{
    const int64_t now_ms = clock_boot_ms();

    (void)pthread_mutex_lock(&table_lock);
    m->wanted = true;
    m->used_ms = now_ms;
    (void)pthread_mutex_unlock(&table_lock);
}

int layer_mount_get(const char *layer, struct layer_mount **ret, struct err *err)
{
    struct layer_mount *m = NULL;
    const int rc = mount_ref(layer, true, &m, err);

    if (m)
        mark_wanted(m);
    else if (rc != -ENOTDIR && rc != -ENOENT && !errno_is_transient(rc))
        (void)err_wrap(err, "the stored image cannot be mounted; remove it and pull it again");
    *ret = m;
    return rc;
}

/* ---- reading a layer ---- */

int layer_root_open(const char *layer, int *ret_fd, struct err *err)
{
    AUTO(layer_mount_unref) struct layer_mount *m = NULL;

    *ret_fd = open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (*ret_fd >= 0 || errno != ENOTDIR)
        return *ret_fd < 0 ? err_errno(err, errno, "open %s", layer) : 0;
    const int rc = layer_mount_get(layer, &m, err);
    return rc < 0 ? rc : layer_ns_open(&m->slot, O_PATH, ret_fd, err);
}

int layer_file_open(const char *layer, const char *path, int *ret_fd, struct err *err)
{
    const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
    AUTO(close) int root_fd = -1;

    if (!layer) {
        *ret_fd = open(path, flags);
        return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
    }
    if (!path_is_below(path, layer))
        return err_set(err, -EINVAL, "%s is not in the image layer %s", path, layer);
    const int rc = layer_root_open(layer, &root_fd, err);
    return rc < 0 ? rc : path_open_beneath(root_fd, path + strlen(layer), flags, 0, ret_fd, err);
}

static int clone_layer(const char *layer, bool unsynced, int *ret_fd, struct err *err)
{
    AUTO(layer_mount_unref) struct layer_mount *m = NULL;
    struct stat st;

    if (stat(layer, &st) == 0 && S_ISDIR(st.st_mode)) {
        *ret_fd = open_tree(AT_FDCWD, layer, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        return *ret_fd < 0 ? err_errno(err, errno, "open_tree %s", layer) : 0;
    }
    const int rc = mount_ref(layer, !unsynced, &m, err);
    return rc < 0 ? rc : layer_ns_clone(&m->slot, ret_fd, err);
}

int layer_root_isolate(const char *layer, bool unsynced, int *ret_fd, struct err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                           MOUNT_ATTR_NOEXEC };
    AUTO(close) int tree_fd = -1;
    const int rc = clone_layer(layer, unsynced, &tree_fd, err);

    if (rc < 0)
        return rc;
    if (mount_setattr(tree_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0 && errno != ENOSYS) /* Linux 5.12 */
        return err_errno(err, errno, "mount_setattr %s", layer);
    *ret_fd = openat(tree_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", layer) : 0;
}

bool layers_are_mounted(const struct rt_strings *layers)
{
    for (size_t i = 0; i < layers->len; i++) {
        struct stat st;

        if (stat(layers->items[i], &st) < 0 || !S_ISREG(st.st_mode))
            continue;
        AUTO(layer_mount_unref) struct layer_mount *m = table_ref(&st);
        if (!m)
            return false;
        mark_wanted(m);
    }
    return true;
}

int layers_mount(const struct rt_strings *layers, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < layers->len; i++) {
        AUTO(close) int fd = -1;

        rc = layer_root_open(layers->items[i], &fd, err);
    }
    return rc;
}

/* ---- dropping caches ---- */

/* Takes the caller's reference. */
static void mount_synced(struct layer_mount *m)
{
    AUTO(close) int fd = -1;

    (void)pthread_mutex_lock(&table_lock);
    const bool was_direct = m->direct;
    m->direct = true;
    (void)pthread_mutex_unlock(&table_lock);
    if (!was_direct) {
        if (layer_ns_open(&m->slot, O_PATH, &fd, NULL) == 0)
            erofs_use_direct_io(fd, m->loop);
    }
    table_drop(m, false);
}

void layer_synced(const char *layer)
{
    AUTO(close) int fd = open(layer, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return;
    struct layer_mount *m = table_ref(&st);
    if (m)
        mount_synced(m);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

static bool file_is_gone(const struct layer_mount *m)
{
    char key[KEY_BYTES];
    struct stat st;

    if (stat(m->layer, &st) < 0)
        return errno == ENOENT;
    inode_key(&st, key);
    return !str_eq(key, m->key);
}

void layers_prune(int64_t idle_ms, bool (*in_use)(void *user, const char *layer), void *user)
{
    const int64_t now_ms = clock_boot_ms();
    struct layer_mount *m;
    size_t len = 0;

    (void)pthread_mutex_lock(&table_lock);
    AUTO(free) struct candidate {
        struct layer_mount *mount;
        bool idle, unsynced;
    } *all = xcalloc(map_len(&table) + 1, sizeof(*all));
    map_each(m, &table) {
        m->refs++;
        all[len++] = (struct candidate){ m, now_ms - m->used_ms >= idle_ms, !m->direct };
    }
    (void)pthread_mutex_unlock(&table_lock);
    for (size_t i = 0; i < len; i++) {
        m = all[i].mount;
        bool useless = file_is_gone(m);
        if (!useless && all[i].idle)
            useless = !in_use || !in_use(user, m->layer);
        if (useless || !all[i].unsynced)
            table_drop(m, useless);
        else /* A new mount would use direct I/O, which has to wait until the file is written out. */
            (void)layer_mount_unref(m);
    }
}
