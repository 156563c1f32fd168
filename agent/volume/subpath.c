/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subpath.c - a part of a volume, as the root of a container's mount.
 *
 * Users of the volume may exchange any folder in it for a link at any moment. So the kernel resolves the
 * path with the volume as its root, and what was found is mounted by its descriptor: no name is looked up twice. The
 * mount stands in the pod's own folder, where no container writes and where a teardown finds it.
 *
 * On a volume that is a folder of the node there may be links that were made there, such as
 * /srv/app/current -> /srv/app/releases/5. With /srv/app as the root they would lead nowhere, so those that name the
 * volume itself are followed here first. The kernel then resolves the new path as described above.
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

struct walk {
    int root_fd;
    char *names[2]; /* of the volume on the node: as it was given, and as the kernel calls it */
    unsigned links; /* followed so far */
};

/* What an absolute path means within the volume; NULL: it names something else. */
static char *walk_within(const struct walk *w, const char *path)
{
    AUTO(free) char *clean = path_clean(path);

    for (size_t i = 0; i < ARRAY_LEN(w->names); i++)
        if (!str_empty(w->names[i]) && path_is_within(clean, w->names[i]))
            return xstrdup(clean + strlen(w->names[i]));
    return NULL;
}

static char *walk_to(struct walk *w, const char *folder, const char *path);

/* Where one name in a folder leads. */
static char *walk_step(struct walk *w, const char *folder, const char *name)
{
    AUTO(free) char *path = xasprintf("%s%s%s", folder, *folder ? "/" : "", name);
    AUTO(free) char *link = xcalloc(1, LIMIT_PATH_BYTES);
    AUTO(close) int fd = -1;

    if (path_open_beneath(w->root_fd, path, O_PATH | O_NOFOLLOW, 0, &fd, NULL) < 0)
        return NULL;
    if (readlinkat(fd, "", link, LIMIT_PATH_BYTES - 1) <= 0)
        return TAKE_PTR(path);
    if (++w->links > LINKS_MAX)
        return NULL;
    AUTO(free) char *within = *link == '/' ? walk_within(w, link) : NULL;
    return *link != '/' ? walk_to(w, folder, link) : within ? walk_to(w, "", within) : NULL;
}

/* Where a path leads from a folder, without links. NULL: nowhere, or out of the volume. */
static char *walk_to(struct walk *w, const char *folder, const char *path)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    char *at = xstrdup(folder);

    for (char **name = names; at && *name; name++) {
        AUTO(free) char *from = at;
        if (str_empty(*name) || str_eq(*name, "."))
            at = TAKE_PTR(from);
        else if (str_eq(*name, ".."))
            at = xstrndup(from, strrchr(from, '/') ? (size_t)(strrchr(from, '/') - from) : 0);
        else
            at = walk_step(w, from, *name);
    }
    return at;
}

/* A path without links, as far as they can be followed; the kernel resolves the rest. */
static char *without_links(int root_fd, const char *volume, const char *path)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    AUTO(free) char *self = xasprintf("/proc/self/fd/%d", root_fd);
    AUTO(free) char *given = path_clean(volume);
    AUTO(free) char *real = xcalloc(1, LIMIT_PATH_BYTES);
    struct walk w = { .root_fd = root_fd, .names = { given, real } };
    char *at = xstrdup("");

    if (readlink(self, real, LIMIT_PATH_BYTES - 1) < 0)
        real[0] = '\0';
    for (char **name = names; *name; name++) {
        AUTO(free) char *from = at;
        at = walk_to(&w, from, *name);
        if (!at)
            at = xasprintf("%s%s%s", from, *from ? "/" : "", *name);
    }
    return at;
}

/* Missing folders get the mode of the volume's root, so that the same users can write to them. */
static int make_missing(int root_fd, const char *path, struct err *err)
{
    struct stat root;

    if (fstat(root_fd, &root) < 0)
        return err_errno(err, errno, "stat the volume");
    for (size_t len = strcspn(path, "/");; len += 1 + strcspn(path + len + 1, "/")) {
        AUTO(free) char *part = xstrndup(path, len);
        AUTO(close) int fd = -1;
        if (path_open_beneath(root_fd, str_empty(part) ? "." : part, O_PATH, 0, &fd, err) == -ENOENT) {
            err_clear(err);
            effect("make subPath folder");
            if (path_mkdirs_beneath(root_fd, part, 0700, &fd, err) < 0)
                return err->code;
            if (fchmod(fd, root.st_mode & 07777) < 0)
                return err_errno(err, errno, "chmod %s", part);
        }
        if (fd < 0)
            return err->code;
        if (!path[len])
            return 0;
    }
}

static int open_part(const char *volume, const char *given, int *ret_fd, struct err *err)
{
    AUTO(close) int root_fd = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (root_fd < 0)
        return err_errno(err, errno, "open %s", volume);
    AUTO(free) char *plain = without_links(root_fd, volume, given);
    const char *path = str_or(plain, ".");
    int r = path_open_beneath(root_fd, path, O_PATH, 0, ret_fd, err);
    if (r != -ENOENT)
        return r;
    err_clear(err);
    if (make_missing(root_fd, path, err) < 0)
        return err->code;
    return path_open_beneath(root_fd, path, O_PATH, 0, ret_fd, err);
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

int volume_subpath_mount(const char *volume, const char *path, const char *target, struct err *err)
{
    AUTO(close) int fd = -1;
    struct stat st;
    char self[32];

    if (open_part(volume, path, &fd, err) < 0)
        return err->code;
    if (fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat %s", path);
    if (mount_shows_file(target, &st)) /* The mount of the container's last run is still right. */
        return 0;
    if (mount_point_remove(target, err) < 0 || make_target(target, S_ISDIR(st.st_mode), err) < 0)
        return err->code;
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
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
