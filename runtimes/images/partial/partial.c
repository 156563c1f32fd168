/* SPDX-License-Identifier: Apache-2.0 */
#include "partial.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/mem.h"
#include "digest.h"
#include "unpack/budget.h"

/* A new file needs this many times the layer's size free: for itself, and for the unpacked files. */
#define SPACE_FACTOR 4

#define LOCK_TRIES 20

#define SLOW_PROBE_MS    125 /* 32 MiB/s */
#define LONG_DOWNLOAD_MS 10000

struct partial {
    char *path;
    int fd;
    uint64_t bytes;
    bool has_failed;
    struct disk_budget disk;
};

struct partial_collection {
    const char *directory;
    int64_t min_age_ms;
    size_t removed;
};

char *partial_path(const char *root, const char *repository, const char *digest)
{
    AUTO(free) char *name = xasprintf("%s@%s", repository, digest);
    char key[DIGEST_TEXT_MAX];

    digest_of(NULL, name, strlen(name), key);
    return xasprintf("%s/partial/%s", root, digest_hex(key));
}

/* ---- one file ---- */

/* The last attempt of the same pull may be about to close the file. */
static bool partial_wait_for_lock(int fd)
{
    static const struct timespec pause = { .tv_nsec = 10 * NS_PER_MS };

    for (int tries = 1; flock(fd, LOCK_EX | LOCK_NB) < 0; tries++) {
        if (errno != EWOULDBLOCK || tries == LOCK_TRIES)
            return false;
        (void)nanosleep(&pause, NULL);
    }
    return true;
}

/* Returns the descriptor, or -1. */
static int partial_lock(const char *path, struct stat *ret_st)
{
    struct stat named;

    effect("image.partial");
    AUTO(close) int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (fd < 0 || !partial_wait_for_lock(fd))
        return -1;
    if (fstat(fd, ret_st) < 0 || !S_ISREG(ret_st->st_mode))
        return -1;
    if (stat(path, &named) < 0 || !file_is_same(ret_st, &named)) /* A collection has come before the lock. */
        return -1;
    return TAKE_FD(fd);
}

struct partial *partial_open(const struct partial_opts *opts)
{
    struct stat st;
    AUTO(close) int fd = partial_lock(opts->path, &st);
    struct disk_budget disk = { .fd = fd, .min_free_bytes = opts->min_free_bytes };

    if (fd < 0)
        return NULL;

    uint64_t bytes = (uint64_t)st.st_size;
    if (opts->starts_empty || bytes > opts->size_bytes) {
        if (ftruncate(fd, 0) < 0)
            return NULL;
        bytes = 0;
    }
    if (bytes == 0 && disk_budget_take(&disk, SPACE_FACTOR * opts->size_bytes, NULL) < 0) {
        (void)unlink(opts->path);
        return NULL;
    }

    struct partial *p = NEW(struct partial);
    *p = (struct partial){ .path = xstrdup(opts->path), .fd = TAKE_FD(fd), .bytes = bytes, .disk = disk };
    return p;
}

uint64_t partial_bytes(const struct partial *p)
{
    return p->bytes;
}

bool partial_is_worth_keeping(uint64_t size_bytes, int64_t elapsed_ms, int64_t network_ms)
{
    const uint64_t probes = size_bytes / PARTIAL_PROBE_BYTES;

    if (network_ms >= SLOW_PROBE_MS)
        return true;
    return probes >= (uint64_t)(LONG_DOWNLOAD_MS / (elapsed_ms + 1));
}

void partial_write(struct partial *p, uint64_t offset, const void *data, size_t len)
{
    if (p->has_failed || offset > p->bytes || offset + len <= p->bytes)
        return;

    const size_t skip = (size_t)(p->bytes - offset);
    int r = disk_budget_take(&p->disk, len - skip, NULL);
    if (r == 0)
        r = file_write_all(p->fd, (const char *)data + skip, len - skip, NULL);
    if (r == 0) {
        p->bytes += len - skip;
        return;
    }

    p->has_failed = true;
    if (ftruncate(p->fd, 0) == 0) /* The layer itself needs the space more. */
        p->bytes = 0;
}

struct partial *partial_close(struct partial *p, bool keep)
{
    if (!p)
        return NULL;

    if (!keep || p->has_failed || p->bytes == 0)
        (void)unlink(p->path);
    (void)flock(p->fd, LOCK_UN); /* A child that is about to execute its program shares the descriptor. */
    cleanup_close(&p->fd);
    free(p->path);
    free(p);
    return NULL;
}

/* ---- removal ---- */

int partial_remove_if_unused(const char *path)
{
    AUTO(close) int fd = -1;
    int r;

    r = file_hold(path, true, &fd);
    if (r < 0)
        return r;
    effect("image.discard");
    return path_remove_tree(path, NULL);
}

static int partials_stop_at_entry(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)name;
    (void)user;
    return 1;
}

bool partials_may_exist(const char *root)
{
    AUTO(free) char *directory = xasprintf("%s/partial", root);
    const int r = path_each(directory, partials_stop_at_entry, NULL, NULL);

    return r != 0 && r != -ENOENT;
}

/* A time in the future counts too, because the clock may have been set back. */
static int partials_collect_entry(int dirfd, const char *name, void *user)
{
    struct partial_collection *c = user;
    AUTO(free) char *path = xasprintf("%s/%s", c->directory, name);
    struct stat st;

    if (fstatat(dirfd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;

    const int64_t age_ms = clock_wall_ns() / NS_PER_MS - ns_from_seconds(st.st_mtim.tv_sec, 0) / NS_PER_MS;
    if (llabs(age_ms) < c->min_age_ms)
        return 0;
    if (partial_remove_if_unused(path) == 0)
        c->removed++;
    return 0;
}

size_t partials_collect(const char *root, int64_t min_age_ms)
{
    AUTO(free) char *directory = xasprintf("%s/partial", root);
    struct partial_collection c = { .directory = directory, .min_age_ms = min_age_ms };

    (void)path_each(directory, partials_collect_entry, &c, NULL); /* The next collection tries again. */
    return c.removed;
}

static int partials_run_discard(void *root, struct err *err)
{
    (void)err;
    return partials_collect(root, 0) > 0 ? 0 : -ENOENT;
}

bool partials_discard(const char *root)
{
    FIBER_UNCANCELLABLE;

    return fiber_run_on_worker(WORKER_DISK, partials_run_discard, (void *)root, NULL) == 0;
}
