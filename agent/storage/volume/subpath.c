/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subpath.c - a part of a volume, as the root of a container's mount.
 *
 * The links in a subPath are resolved as they would be on the node, and the result must lie in the volume. Users of the
 * volume may exchange any directory in it for a link at any moment, so that result is only a name: the kernel opens it
 * with the volume as its root, and what it finds is mounted by its descriptor. The mount point is in the pod's own
 * directory, where no container writes and where a teardown finds it.
 *
 * A container must keep its part of a ConfigMap or Secret when an update removes that version, so it gets a copy.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "kind.h"
#include "volume/mount_point.h"

enum { LINKS_MAX = 40 }; /* as the kernel's */

struct resolver { /* Its paths are absolute and have no links. The node's root directory is "". */
    int root_fd;
    const char *root;
    bool may_leave; /* Paths outside the volume may be accessed. */
    unsigned links; /* followed so far */
};

static bool is_at_or_below(const char *path, const char *directory)
{
    const size_t len = strlen(directory);

    return strncmp(path, directory, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* Returns the type of path (S_IFDIR, …) or an error, and reads it into link if it is one. */
static int resolver_inspect(const struct resolver *r, const char *path, char *link, struct err *err)
{
    AUTO(close) int fd = -1;
    struct stat st;

    if (is_at_or_below(r->root, path))
        return S_IFDIR;
    if (is_at_or_below(path, r->root)) {
        const int opened = path_open_beneath(r->root_fd, path + strlen(r->root) + 1, O_PATH | O_NOFOLLOW, 0, &fd, err);
        if (opened < 0)
            return opened;
    } else if (!r->may_leave) {
        return err_set(err, -EXDEV, "%s is outside the volume", path);
    } else if ((fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC)) < 0) {
        return err_errno(err, errno, "open %s", path);
    }
    if (fstat(fd, &st) < 0 || (S_ISLNK(st.st_mode) && readlinkat(fd, "", link, LIMIT_PATH_BYTES - 1) < 0))
        return err_errno(err, errno, "read %s", path);
    return (int)(st.st_mode & S_IFMT);
}

/* Moves *at along path, and returns the type of the file there. Only the subPath's own components may be missing. */
static int resolver_follow(struct resolver *r, char **at, const char *path, bool is_link, struct err *err)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    int type = S_IFDIR;

    if (path[0] == '/' && is_link)
        **at = '\0';
    for (char **name = names; *name; name++) {
        if (type != S_IFDIR)
            return err_errno(err, ENOTDIR, "%s", *at);
        if (str_eq(*name, "..") && **at)
            *strrchr(*at, '/') = '\0';
        if (str_empty(*name) || str_eq(*name, ".") || str_eq(*name, ".."))
            continue;
        AUTO(free) char *next = xasprintf("%s/%s", *at, *name);
        AUTO(free) char *link = xcalloc(1, LIMIT_PATH_BYTES);

        type = resolver_inspect(r, next, link, err);
        if (type == -ENOENT && !is_link) {
            err_clear(err);
            type = S_IFDIR;
        }
        if (type == S_IFLNK) {
            type = ++r->links > LINKS_MAX ? err_errno(err, ELOOP, "%s", next) : resolver_follow(r, at, link, true, err);
        } else {
            free(*at);
            *at = TAKE_PTR(next);
        }
        if (type < 0)
            return type;
    }
    return type;
}

/* Opens with O_PATH, which triggers an automount point only together with O_DIRECTORY. Without that, a subPath into
 * autofs or into a nested NFS export would show the empty directory below the mount. */
static int open_with_automount(int root_fd, const char *path, int flags, int *ret_fd, struct err *err)
{
    const int r = path_open_beneath(root_fd, path, O_PATH | O_DIRECTORY | flags, 0, ret_fd, err);

    if (r != -ENOTDIR)
        return r;
    err_clear(err);
    return path_open_beneath(root_fd, path, O_PATH | flags, 0, ret_fd, err);
}

/* Returns true if the path consists of plain names, and none of those that exist is a symbolic link. This takes linear
 * time, while the resolver opens each of a path's directories from the volume's root. */
static bool is_plain_path(int root_fd, const char *path)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    AUTO(close) int fd = -1;
    struct stat st;

    for (char **name = names; *name; name++)
        if (!path_is_name(*name))
            return false;
    for (char **name = names; *name; name++) {
        int next = -1;
        const int r = open_with_automount(fd >= 0 ? fd : root_fd, *name, O_NOFOLLOW, &next, NULL);

        if (r < 0)
            return r == -ENOENT;
        cleanup_close(&fd);
        fd = next;
        if (fstat(fd, &st) < 0 || S_ISLNK(st.st_mode))
            return false;
    }
    return fd >= 0;
}

/* The result is relative to the volume. The caller frees it. */
static int subpath_resolve(int root_fd, const char *path, bool may_leave, char **ret, struct err *err)
{
    AUTO(free) char *self = xasprintf("/proc/self/fd/%d", root_fd);
    AUTO(free) char *root = xcalloc(1, LIMIT_PATH_BYTES);

    if (is_plain_path(root_fd, path)) {
        *ret = xstrdup(path);
        return 0;
    }
    if (readlink(self, root, LIMIT_PATH_BYTES - 1) < 0)
        return err_errno(err, errno, "read %s", self);
    struct resolver r = { .root_fd = root_fd, .root = str_eq(root, "/") ? "" : root, .may_leave = may_leave };
    AUTO(free) char *at = xstrdup(r.root);

    if (resolver_follow(&r, &at, path, false, err) < 0)
        return err->code;
    if (!is_at_or_below(at, r.root))
        return err_set(err, -EXDEV, "%s is outside the volume", str_or(at, "/"));
    *ret = xstrdup(at[strlen(r.root)] ? at + strlen(r.root) + 1 : ".");
    return 0;
}

/* Missing directories get the mode of the volume's root, so that the same users can write to them. */
static int open_or_create_directory(int parent_fd, const char *name, mode_t mode)
{
    const int fd = openat(parent_fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd >= 0 || errno != ENOENT)
        return fd >= 0 ? fd : -errno;
    effect("make subPath folder");
    if (mkdirat(parent_fd, name, 0700) < 0 && errno != EEXIST)
        return -errno;
    AUTO(close) int created_fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (created_fd < 0 || fchmod(created_fd, mode) < 0)
        return -errno;
    return TAKE_FD(created_fd);
}

/* The path has been resolved, so a symbolic link in it is new, and is an error. */
static int make_missing(int root_fd, const char *path, struct err *err)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    AUTO(close) int fd = -1;
    struct stat root;

    if (fstat(root_fd, &root) < 0)
        return err_errno(err, errno, "stat the volume");
    for (char **name = names; *name; name++) {
        const int next = open_or_create_directory(fd >= 0 ? fd : root_fd, *name, root.st_mode & 07777);

        if (next < 0)
            return err_errno(err, -next, "create directory %s", path);
        cleanup_close(&fd);
        fd = next;
    }
    return 0;
}

static int open_part(int root_fd, const char *path, int *ret_fd, struct err *err)
{
    const int r = open_with_automount(root_fd, path, 0, ret_fd, err);

    if (r != -ENOENT)
        return r;
    err_clear(err);
    if (make_missing(root_fd, path, err) < 0)
        return err->code;
    return open_with_automount(root_fd, path, 0, ret_fd, err);
}

/* What a mount is put on: a folder on a folder, a file on all else. */
static int make_target(const char *target, bool folder, struct err *err)
{
    AUTO(free) char *parent = xstrndup(target, (size_t)(strrchr(target, '/') - target));

    if (path_mkdirs(parent, 0750, err) < 0)
        return err->code;
    if (folder)
        return mkdir(target, 0750) < 0 && errno != EEXIST ? err_errno(err, errno, "create directory %s", target) : 0;
    AUTO(close) int fd = open(target, O_CREAT | O_WRONLY | O_NOFOLLOW | O_CLOEXEC, 0640);
    return fd < 0 ? err_errno(err, errno, "create %s", target) : 0;
}

/* The copy is on a tmpfs of its own, which is mounted on target just long enough to fill it. Its memory is charged to
 * the agent, so it is small. Returns -ENOSPC if the source is larger. */
static int mount_copy(const char *source, bool is_directory, const char *target, struct err *err)
{
    const struct tmpfs_opts limits = { .size_bytes = SUBPATH_COPY_BYTES, .files = SUBPATH_COPY_FILES, .mode = 0700 };
    AUTO(free) char *copy = xasprintf("%s/content", target);

    if (mount_point_remove(target, err) < 0 || make_target(target, true, err) < 0 ||
        tmpfs_mount(target, &limits, err) < 0 || content_copy(source, copy, err) < 0)
        return err->code;
    AUTO(close) int mount_fd = open_tree(AT_FDCWD, copy, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (mount_fd < 0 || umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 || rmdir(target) < 0)
        return err_errno(err, errno, "mount a copy of %s", source);
    if (make_target(target, is_directory, err) < 0)
        return err->code;
    effect("mount subPath");
    if (move_mount(mount_fd, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount a copy of %s", source);
    return 0;
}

int volume_subpath_mount(const char *volume, const char *path, const char *target, unsigned flags, struct err *err)
{
    AUTO(close) int root_fd = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC), fd = -1;
    AUTO(free) char *resolved = NULL;
    struct stat st;
    char self[32];

    if (root_fd < 0)
        return err_errno(err, errno, "open %s", volume);
    if (flags & SUBPATH_OF_IMAGE)
        resolved = xstrdup(path);
    else if (subpath_resolve(root_fd, path, flags & SUBPATH_EXTERNAL, &resolved, err) < 0)
        return err->code;
    if (open_part(root_fd, resolved, &fd, err) < 0)
        return err->code;
    if (fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat %s", path);
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    if ((flags & SUBPATH_OF_CONTENT) && content_is_version(resolved)) {
        const int r = mount_copy(self, S_ISDIR(st.st_mode), target, err);

        if (r != -ENOSPC)
            return r;
        err_clear(err);
    }
    if (mount_shows_file(target, &st)) /* The mount of the container's last run is still right. */
        return 0;
    if (mount_point_remove(target, err) < 0 || make_target(target, S_ISDIR(st.st_mode), err) < 0)
        return err->code;
    effect("mount subPath");
    if (mount(self, target, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "mount %s", path);
    return 0;
}

int volume_file_read(const char *volume, const char *path, struct buf *ret, struct err *err)
{
    AUTO(close) int root_fd = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int fd = -1;
    struct stat st;
    char self[32];

    if (root_fd < 0)
        return err_errno(err, errno, "open %s", volume);
    if (path_open_beneath(root_fd, path, O_RDONLY | O_NONBLOCK, 0, &fd, err) < 0)
        return err->code;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return err_set(err, -EINVAL, "%s is not a file", path);
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    return file_read(AT_FDCWD, self, ret, err);
}
