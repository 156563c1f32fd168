/* SPDX-License-Identifier: Apache-2.0 */
#include "layer_dir.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "digest.h"
#include "unpack/protocol.h"
#include "unpacker.h"

#define LAYER_XATTR  "trusted.oarsman.layer" /* "CHAIN BYTES" */
#define RENAME_TRIES 1000                    /* Each try waits 1 ms for another process to remove an old layer. */

bool layer_is(const char *dir, const char *chain, int64_t *ret_bytes)
{
    char marker[DIGEST_TEXT_MAX + 32];
    ssize_t len = getxattr(dir, LAYER_XATTR, marker, sizeof(marker) - 1);
    /* The first release did not mark its layers. It identified them by the short name alone, and did not size them. */
    if (len < 0 && errno == ENODATA) {
        *ret_bytes = 0;
        return true;
    }
    marker[len > 0 ? len : 0] = '\0';
    char *space = strchr(marker, ' ');
    if (space)
        *space = '\0';
    return space && str_eq(marker, chain) && str_to_i64(space + 1, 0, INT64_MAX, ret_bytes) == 0;
}

bool layer_is_erofs(const char *fs)
{
    struct stat st;
    return stat(fs, &st) == 0 && S_ISREG(st.st_mode);
}

bool layer_has_entries(const char *dir)
{
    AUTO(free) char *path = xasprintf("%s/" UNPACK_ENTRIES_FILE, dir);
    return getxattr(path, UNPACK_ENTRIES_XATTR, NULL, 0) > 0;
}

int layer_hold(const char *dir, const char *chain, int *ret_fd, struct err *err)
{
    AUTO(free) char *fs = xasprintf("%s/fs", dir);
    AUTO(close) int fd = -1;
    int64_t bytes;
    int rc = file_hold(fs, false, &fd);
    if (rc < 0)
        return err_errno(err, -rc, "lock %s", fs);
    if (!layer_is(dir, chain, &bytes))
        return err_set(err, -EEXIST, "layer %s: another layer has the same short name", chain);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* An EROFS file takes the name that a directory would have. No empty mount point exists that could pass for the layer,
 * not even for an older release. */
static int adopt_erofs(const char *temp_dir, const char *fs, uint64_t *bytes, struct err *err)
{
    AUTO(free) char *file = xasprintf("%s/" LAYER_EROFS_FILE, temp_dir);
    int64_t file_bytes = 0;
    const int rc = layer_file_mark(file, &file_bytes, err);
    if (rc == -ENOENT) {
        err_clear(err);
        return 0;
    }
    if (rc < 0)
        return rc;
    if (rmdir(fs) < 0 && errno != ENOENT)
        return err_errno(err, errno, "rename %s to %s", file, fs);
    if (rename(file, fs) < 0)
        return err_errno(err, errno, "rename %s to %s", file, fs);
    *bytes = (uint64_t)file_bytes;
    return 0;
}

int layer_publish(const char *temp_dir, const char *final_dir, const char *chain, uint64_t bytes, int *ret_fd,
                  struct err *err)
{
    static const struct timespec pause = { .tv_nsec = 1000000 };
    AUTO(free) char *fs = xasprintf("%s/fs", temp_dir);
    AUTO(close) int fd = -1;
    int rc = adopt_erofs(temp_dir, fs, &bytes, err);
    if (rc < 0)
        return rc;
    rc = file_hold(fs, false, &fd);
    if (rc < 0)
        return err_errno(err, -rc, "lock %s", fs);
    AUTO(free) char *marker = xasprintf("%s %llu", chain, (unsigned long long)bytes);
    if (setxattr(temp_dir, LAYER_XATTR, marker, strlen(marker), 0) < 0)
        return err_errno(err, errno, "cannot set " LAYER_XATTR " on %s", temp_dir);
    effect("layer.rename");
    for (int tries = 0; rename(temp_dir, final_dir) < 0; tries++) {
        if ((errno != ENOTEMPTY && errno != EEXIST) || tries == RENAME_TRIES)
            return err_errno(err, errno, "rename %s to %s", temp_dir, final_dir);
        rc = layer_hold(final_dir, chain, ret_fd, err);
        if (rc == 0 || rc == -EEXIST)
            return rc;
        err_clear(err);
        (void)nanosleep(&pause, NULL);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}
