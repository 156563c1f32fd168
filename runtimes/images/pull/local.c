/* SPDX-License-Identifier: Apache-2.0 */
/*
 * local.c - copies a WebAssembly module from a file of the node into an artifact.
 *
 * A pod chooses the path, and root reads it and follows symlinks. Therefore only regular files are opened, and only
 * content with a WebAssembly header or a ".wat" name is kept. A file on a hung mount blocks one disk worker until the
 * mount responds.
 */
#include "local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "manifest/manifest.h"
#include "unpack/budget.h"

#define CHUNK_BYTES (64 * KIB)

static int module_too_large(const char *path, struct err *err)
{
    return err_set(err, -E2BIG, "%s is too large for a module: the limit is %llu bytes", path, LIMIT_WASM_MODULE_BYTES);
}

/* Nothing but a regular file is opened for reading, and it is the one that was looked at. */
static int module_open(const char *path, struct stat *ret_st, int *ret_fd, struct err *err)
{
    AUTO(close) int root_fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int place_fd = -1;
    char again[64];
    int rc = path_open_beneath(root_fd, path, O_PATH, 0, &place_fd, err);
    if (rc < 0)
        return rc;
    if (fstat(place_fd, ret_st) < 0)
        return err_errno(err, errno, "stat %s", path);
    if (S_ISDIR(ret_st->st_mode))
        return err_set(err, -EISDIR, "%s is a directory, not a module", path);
    if (!S_ISREG(ret_st->st_mode))
        return err_set(err, -EINVAL, "%s is not a regular file", path);
    if (ret_st->st_size == 0)
        return err_set(err, -EINVAL, "%s is empty", path);
    if ((uint64_t)ret_st->st_size > LIMIT_WASM_MODULE_BYTES)
        return module_too_large(path, err);
    (void)snprintf(again, sizeof(again), "/proc/self/fd/%d", place_fd);
    *ret_fd = open(again, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
}

/* The runtime checks the rest of a module. But a file that does not begin as one is not
 * kept: a pod names the file, and it may be any of the node's. */
static int check_beginning(const char *path, const char *data, size_t len, struct err *err)
{
    if (len >= 4 && memcmp(data, "\177ELF", 4) == 0)
        return err_set(err, -EINVAL, "%s is native code (ELF), not WebAssembly: give the module itself", path);
    if ((len >= 4 && memcmp(data, "\0asm", 4) == 0) || str_has_suffix(path, ".wat"))
        return 0;
    return err_set(err, -EINVAL, "%s is not a WebAssembly module", path);
}

int local_read(const char *path, const char *copy, uint64_t min_free_bytes, struct buf *ret_manifest, struct err *err)
{
    AUTO(close) int from = -1;
    AUTO(close) int to = -1;
    AUTO(free) char *chunk = xmalloc(CHUNK_BYTES);
    AUTO(digest_free) struct digest_state *hash = digest_new(NULL);
    char digest[DIGEST_TEXT_MAX];
    struct stat before, now;
    uint64_t bytes = 0;
    int rc = module_open(path, &before, &from, err);
    if (rc < 0)
        return rc;
    effect("image.local");
    to = open(copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (to < 0)
        rc = err_errno(err, errno, "create %s", copy);
    struct disk_budget disk = { .fd = to, .min_free_bytes = min_free_bytes };
    while (rc == 0) {
        ssize_t n = read(from, chunk, CHUNK_BYTES);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "read %s", path);
        if (n == 0)
            break;
        if (bytes == 0)
            rc = check_beginning(path, chunk, (size_t)n, err);
        bytes += (uint64_t)n;
        if (rc == 0 && bytes > LIMIT_WASM_MODULE_BYTES)
            rc = module_too_large(path, err);
        if (rc == 0)
            rc = disk_budget_take(&disk, (uint64_t)n, err);
        if (rc == 0)
            rc = file_write_all(to, chunk, (size_t)n, err);
        digest_add(hash, chunk, (size_t)n);
    }
    if (rc == -ENOSPC || rc == -EDQUOT)
        return err_wrap(err, "no space left for the image on the disk of %s", copy);
    if (rc < 0)
        return rc;
    /* Half of the old and half of the new would be a module that never was. */
    if (fstat(from, &now) < 0)
        return err_errno(err, errno, "stat %s", path);
    if (bytes != (uint64_t)now.st_size || now.st_size != before.st_size ||
        now.st_mtim.tv_sec != before.st_mtim.tv_sec || now.st_mtim.tv_nsec != before.st_mtim.tv_nsec)
        return err_set(err, -EBUSY, "%s has changed while it was read", path);
    digest_text(hash, digest);
    manifest_of_module(digest, (int64_t)bytes, ret_manifest);
    return 0;
}
