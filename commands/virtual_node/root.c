/* SPDX-License-Identifier: Apache-2.0 */
/*
 * root.c - a hostPath or a local volume can name any directory, such as /opt/local-path-provisioner. On the container's
 * own file system its data would be lost at the next restart.
 *
 * The new root is therefore a directory of the volume. The container's files and mounts are bound into it. Directories
 * that hold nothing but mount points are not bound but created there, so that a mount at /opt/a leaves /opt/b on the
 * volume.
 */
#include "root.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mount_table.h"
#include "base/str.h"

#define NEW_ROOT "/var/lib/oarsman-root"

struct walk {
    const char *dir; /* in the old root, without a trailing slash */
    const struct mount_table *mounts;
    struct err *err;
};

static int walk_directory(const struct walk *parent, const char *dir, path_each_fn fn)
{
    struct walk walk = { .dir = dir, .mounts = parent->mounts, .err = parent->err };

    return path_each(*dir ? dir : "/", fn, &walk, walk.err);
}

static bool old_root_has_mount(const struct mount_table *mounts, const char *path)
{
    for (size_t i = 0; i < mounts->len; i++)
        if (str_eq(mounts->entries[i].point, path))
            return true;
    return false;
}

/* Returns 1 if the entry is or contains a file of the image, 0 if not, or an error. */
static int find_image_file(int dir_fd, const char *name, void *user)
{
    const struct walk *walk = user;
    AUTO(free) char *path = xasprintf("%s/%s", walk->dir, name);
    struct stat st;

    if (old_root_has_mount(walk->mounts, path))
        return 0;
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return err_errno(walk->err, errno, "%s", path);
    if (!S_ISDIR(st.st_mode))
        return 1;
    return walk_directory(walk, path, find_image_file);
}

/* Returns 1 if the directory is bound as a whole, 0 if it is created on the volume, or an error. */
static int directory_is_bound(const struct walk *walk, const char *path)
{
    if (old_root_has_mount(walk->mounts, path))
        return 1;
    if (str_eq(path, "/run") || str_eq(path, "/var/run")) /* Their contents must end with the container. */
        return 1;
    if (str_eq(path, "/var/lib")) /* It contains the new root. */
        return 1;
    if (str_eq(path, "/var"))
        return 0;
    return walk_directory(walk, path, find_image_file);
}

static int copy_symlink(const char *path, const char *target, struct err *err)
{
    char text[PATH_MAX];
    const ssize_t len = readlink(path, text, sizeof(text) - 1);

    if (len < 0)
        return err_errno(err, errno, "read the link %s", path);
    text[len] = '\0';
    (void)remove(target); /* An earlier image may have left an entry. If it stays, symlink() fails. */
    if (symlink(text, target) < 0)
        return err_errno(err, errno, "create the link %s", target);
    return 0;
}

/* Creates an empty file or a directory, as mode says. An entry of another type, from an earlier image, is replaced. */
static int create_root_entry(const char *target, mode_t mode, struct err *err)
{
    const mode_t type = S_ISDIR(mode) ? S_IFDIR : S_IFREG;
    struct stat st;

    if (lstat(target, &st) == 0) {
        if ((st.st_mode & S_IFMT) == type)
            return 0;
        if (remove(target) < 0)
            return err_errno(err, errno, "remove %s", target);
    }
    const int r = S_ISDIR(mode) ? mkdir(target, 0700) : mknod(target, S_IFREG | 0600, 0);
    if (r < 0 || chmod(target, mode & ALLPERMS) < 0)
        return err_errno(err, errno, "create %s", target);
    return 0;
}

static int add_to_new_root(int dir_fd, const char *name, void *user)
{
    const struct walk *walk = user;
    AUTO(free) char *path = xasprintf("%s/%s", walk->dir, name);
    AUTO(free) char *target = xasprintf(NEW_ROOT "%s", path);
    struct stat st;

    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return err_errno(walk->err, errno, "%s", path);
    if (S_ISLNK(st.st_mode))
        return copy_symlink(path, target, walk->err);
    if (create_root_entry(target, st.st_mode, walk->err) < 0)
        return walk->err->code;

    const int is_bound = S_ISDIR(st.st_mode) ? directory_is_bound(walk, path) : 1;
    if (is_bound < 0)
        return is_bound;
    if (!is_bound)
        return walk_directory(walk, path, add_to_new_root);
    if (mount(path, target, NULL, MS_BIND | MS_REC, NULL) < 0)
        return err_errno(walk->err, errno, "bind %s to %s", path, target);
    return 0;
}

int outer_root_switch(struct err *err)
{
    AUTO(mount_table_done) struct mount_table mounts = { .len = 0 };
    const struct walk walk = { .mounts = &mounts, .err = err };

    if (mount_table_read(&mounts, err) < 0)
        return err->code;
    if (path_mkdirs(NEW_ROOT, 0755, err) < 0)
        return err->code;
    if (mount(NEW_ROOT, NEW_ROOT, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "bind " NEW_ROOT);
    /* The recursive bind of /var/lib leaves an unbindable mount out. */
    if (mount(NULL, NEW_ROOT, NULL, MS_UNBINDABLE, NULL) < 0)
        return err_errno(err, errno, "change the mount propagation of " NEW_ROOT);
    if (walk_directory(&walk, "", add_to_new_root) < 0)
        return err->code;
    if (mount(NULL, NEW_ROOT, NULL, MS_PRIVATE, NULL) < 0)
        return err_errno(err, errno, "change the mount propagation of " NEW_ROOT);

    if (chdir(NEW_ROOT) < 0 || syscall(SYS_pivot_root, ".", ".") < 0)
        return err_errno(err, errno, "pivot_root " NEW_ROOT);
    if (umount2(".", MNT_DETACH) < 0 || chdir("/") < 0)
        return err_errno(err, errno, "unmount the container's old root");
    return 0;
}
