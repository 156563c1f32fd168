/* SPDX-License-Identifier: Apache-2.0 */
#include "selinux_labels/relabel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/tree_walk.h"

#define LABEL_ATTRIBUTE "security.selinux"

/* Returns TREE_SKIP if the file system takes no labels. */
static int set_file_label(const char *path, const char *label, const char *name, struct err *err)
{
    if (setxattr(path, LABEL_ATTRIBUTE, label, strlen(label) + 1, 0) == 0)
        return 0;
    return errno == EOPNOTSUPP || errno == EROFS ? TREE_SKIP : err_errno(err, errno, "relabel %s", name);
}

static int update_file_label(const char *path, const char *label, const char *name, struct err *err)
{
    char current[256] = "";

    if (getxattr(path, LABEL_ATTRIBUTE, current, sizeof(current) - 1) > 0 && str_eq(current, label))
        return 0;
    return set_file_label(path, label, name, err);
}

static int relabel_open_file(int fd, const char *label, const char *name, struct err *err)
{
    char path[32];
    struct statx attributes;

    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &attributes) < 0)
        return err_errno(err, errno, "stat %s", name);
    if (attributes.stx_attributes & STATX_ATTR_MOUNT_ROOT)
        return TREE_SKIP;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd); /* This names a link itself, and not its target. */
    return update_file_label(path, label, name, err);
}

static int relabel_entry(void *user, int fd, const struct stat *st, const char *name, struct err *err)
{
    const char *const *label = user;
    const int r = relabel_open_file(fd, *label, name, err);

    (void)st;
    if (r != -ENOENT && r != -ESTALE)
        return r;
    err_clear(err); /* On a network file system, a descriptor does not keep a file that another client removes. */
    return TREE_SKIP;
}

int selinux_relabel_file(const char *path, const char *label, struct err *err)
{
    const int r = label ? update_file_label(path, label, path, err) : 0;

    return r < 0 ? r : 0;
}

/* Cached attributes are enough, and they do not block on a network file system whose server is down. */
static int stat_inode(const char *path, struct statx *ret)
{
    return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_INO, ret);
}

static bool is_same_inode(const struct statx *a, const struct statx *b)
{
    return a->stx_ino == b->stx_ino && a->stx_dev_major == b->stx_dev_major && a->stx_dev_minor == b->stx_dev_minor;
}

/* A container's label on one of these would break the machine. The volume is a bind mount, so inodes are compared. */
static int refuse_system_directory(const char *path, struct err *err)
{
    static const char *const directories[] = { "/",     "/bin",     "/boot",        "/dev",   "/etc",   "/etc/pki",
                                               "/home", "/lib",     "/lib/modules", "/lib64", "/media", "/opt",
                                               "/root", "/run",     "/sbin",        "/srv",   "/tmp",   "/usr",
                                               "/var",  "/var/lib", "/var/log" };
    struct statx volume, directory;

    if (stat_inode(path, &volume) < 0)
        return err_errno(err, errno, "relabel %s", path);
    for (size_t i = 0; i < ARRAY_LEN(directories); i++) {
        const bool exists = stat_inode(directories[i], &directory) == 0;

        if (!exists && errno_is_shortage(-errno)) /* A broken mount, such as a stale /home, is not the volume. */
            return err_errno(err, errno, "relabel %s: stat %s", path, directories[i]);
        if (exists && is_same_inode(&directory, &volume))
            return err_set(err, -EPERM, "relabel %s: it is the system directory %s", path, directories[i]);
    }
    return 0;
}

static int relabel_root(const char *path, const char *label, struct err *err)
{
    const int r = refuse_system_directory(path, err);

    return r < 0 ? r : set_file_label(path, label, path, err);
}

int selinux_relabel_tree(const char *path, const char *label, struct err *err)
{
    const struct tree_visitor visitor = { .visit = relabel_entry, .user = (void *)&label };

    if (!label)
        return 0;
    effect("relabel");
    /* The root is written in any case, because that shows whether the walk can have an effect. */
    const int r = relabel_root(path, label, err);
    if (r != 0)
        return r < 0 ? r : 0;
    AUTO(close) int fd = open(path, O_PATH | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open %s", path);
    return tree_walk(fd, &visitor, err) < 0 ? err_wrap(err, "%s", path) : 0;
}
