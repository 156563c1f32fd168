/* SPDX-License-Identifier: Apache-2.0 */
/* content_tree.c - walks the files of a volume with content, to copy them or to detect changes by others. */
#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "kind.h"

/* ---- copying ---- */

struct tree_copy {
    int target_fd; /* a directory */
    struct err *err;
};

static int copy_content_entry(int dir_fd, const char *name, void *user);

static int copy_content_file(int from, int to, off_t size)
{
    for (off_t offset = 0; offset < size;) {
        const ssize_t len = sendfile(to, from, &offset, (size_t)(size - offset));

        if (len <= 0)
            return len < 0 ? -errno : -EIO;
    }
    return 0;
}

/* Copies the open file or directory to name in c->target_fd, with its owner and mode. */
static int copy_content_node(int from, const char *name, const struct tree_copy *c)
{
    struct stat st;

    if (fstat(from, &st) < 0)
        return err_errno(c->err, errno, "copy %s", name);
    if (S_ISDIR(st.st_mode)) {
        if (mkdirat(c->target_fd, name, 0700) < 0)
            return err_errno(c->err, errno, "copy %s", name);
    }
    const int flags = S_ISDIR(st.st_mode) ? O_RDONLY | O_DIRECTORY : O_WRONLY | O_CREAT | O_EXCL;
    AUTO(close) int to = openat(c->target_fd, name, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (to < 0)
        return err_errno(c->err, errno, "copy %s", name);
    if (fchown(to, st.st_uid, st.st_gid) < 0)
        return err_errno(c->err, errno, "copy %s", name);
    if (fchmod(to, st.st_mode & 07777) < 0)
        return err_errno(c->err, errno, "copy %s", name);
    if (S_ISDIR(st.st_mode)) {
        AUTO(free) char *self = xasprintf("/proc/self/fd/%d", from);
        return path_each(self, copy_content_entry, &(struct tree_copy){ .target_fd = to, .err = c->err }, c->err);
    }
    const int r = copy_content_file(from, to, st.st_size);
    return r < 0 ? err_errno(c->err, -r, "copy %s", name) : 0;
}

static int copy_content_entry(int dir_fd, const char *name, void *user)
{
    const struct tree_copy *c = user;
    AUTO(close) int from = openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);

    return from < 0 ? err_errno(c->err, errno, "open %s", name) : copy_content_node(from, name, c);
}

int content_copy(const char *source, const char *target, struct err *err)
{
    AUTO(close) int from = open(source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (from < 0)
        return err_errno(err, errno, "open %s", source);
    return copy_content_node(from, target, &(struct tree_copy){ .target_fd = AT_FDCWD, .err = err });
}

/* ---- detecting changes ---- */

/* Returns 1 for a change. An entry that cannot be read counts as one, so that a prepare reports the error. */
static int is_entry_changed(int dir_fd, const char *name, void *user)
{
    const int64_t *since_wall_ns = user;
    struct stat st;

    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
        ns_from_seconds(st.st_ctim.tv_sec, st.st_ctim.tv_nsec) > *since_wall_ns)
        return 1;
    if (!S_ISDIR(st.st_mode))
        return 0;
    AUTO(free) char *path = dir_fd == AT_FDCWD ? xstrdup(name) : xasprintf("/proc/self/fd/%d/%s", dir_fd, name);
    return path_each(path, is_entry_changed, user, NULL) != 0;
}

bool volume_content_is_changed(const char *dir, int64_t since_wall_ns)
{
    return is_entry_changed(AT_FDCWD, dir, &since_wall_ns);
}
