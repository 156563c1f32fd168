/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unmount.c - removes the mounts of a pod without changing any mount outside its directory.
 *
 * The bind mount of a local volume or a subPath is a peer of its source, as mount propagation requires. So a disk that
 * the node mounts on or below the source later also appears in the pod's directory, and umount2() of that copy would
 * unmount the disk on the node, too. Making the bind mount private first is not enough: a copy on top of it hides it,
 * and its copies under other names of the root directory would then stay.
 *
 * Therefore umount2() is used only if no mount of the pod carries another one. Otherwise the mount points are removed
 * in an empty mount namespace, where they are plain files and directories. The kernel then detaches everything that is
 * mounted on them in other namespaces, and does not propagate that.
 *
 * The same is done if a recursive bind mount has copied a pod's mounts to another path. A private copy survives
 * umount2() of the original, and keeps its mount point from being removed.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/openat2.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "kind.h"
#include "volume/mount_point.h"

struct mount_set {
    const char *top; /* the path on or below which the mounts are, without symbolic links */
    const char *but;
    const char *copy_marker; /* "/UID/", which the paths of copies contain; NULL: copies are ignored */
    char **points;
    char **parent_ids; /* also of the mounts that are left out */
    struct map ids;    /* The values have no meaning. */
    bool has_foreign_type, has_copies;
};

static void mount_set_done(struct mount_set *set)
{
    strv_free(set->points);
    strv_free(set->parent_ids);
    map_done(&set->ids);
}
DEFINE_CLEANUP_DONE(struct mount_set, mount_set_done)

/* The agent mounts these types itself, and they need no server. */
static bool is_own_type(const char *type)
{
    return str_eq(type, "tmpfs") || str_eq(type, "hugetlbfs") || str_eq(type, "overlay");
}

static void mount_set_add(const struct mount_entry *m, void *user)
{
    struct mount_set *set = user;
    const bool inside = path_is_within(m->point, set->top);
    const char *copy = !inside && set->copy_marker ? strstr(m->point, set->copy_marker) : NULL;

    if (!inside && !copy)
        return;
    const char *rest = inside ? m->point + strlen(set->top) : copy + strlen(set->copy_marker) - 1;
    strv_pushf(&set->parent_ids, "%" PRIu64, m->parent_id);
    if (set->but && strstr(rest, set->but))
        return;
    AUTO(free) char *id = xasprintf("%" PRIu64, m->id);
    (void)map_put(&set->ids, id, set);
    strv_pushf(&set->points, "%s%s", set->top, rest);
    set->has_copies = set->has_copies || copy;
    set->has_foreign_type = set->has_foreign_type || !is_own_type(m->type);
}

static bool mount_set_is_nested(const struct mount_set *set)
{
    for (char **id = set->parent_ids; *id; id++)
        if (map_get(&set->ids, *id))
            return true;
    return false;
}

/* ---- mounts that carry no other mount ---- */

/* The path can lead through a container's files, so links are refused. */
static int unmount_without_links(const char *point, struct err *err)
{
    const struct open_how how = { .flags = O_PATH | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS };
    const char *name = strrchr(point, '/') + 1;
    AUTO(free) char *parent = xstrndup(point, (size_t)(name - point));
    AUTO(close) int fd = (int)syscall(SYS_openat2, AT_FDCWD, parent, &how, sizeof(how));

    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? 0 : err_errno(err, errno, "umount %s", point);
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d/%s", fd, name);
    effect("umount");
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
        return err_errno(err, errno, "umount %s", point);
    return 0;
}

/* ---- nested mounts ---- */

struct point_removal {
    const struct mount_set *set;
    struct err err;
};

/* Afterwards the calling thread's mount namespace has a single mount, whose root is dir. */
static int enter_namespace_of_directory(const char *dir)
{
    if (unshare(CLONE_NEWNS) < 0)
        return -errno;
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return -errno;
    AUTO(close) int fd = open_tree(AT_FDCWD, dir, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (fd < 0)
        return -errno;
    if (move_mount(fd, "", AT_FDCWD, dir, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return -errno;
    if (fchdir(fd) < 0)
        return -errno;
    if (syscall(SYS_pivot_root, ".", ".") < 0)
        return -errno;
    if (umount2(".", MNT_DETACH) < 0)
        return -errno;
    return 0;
}

/* This thread exists only for its mount namespace. It cannot reach the files of any volume. */
static void *point_removal_run(void *user)
{
    struct point_removal *removal = user;
    const char *top = removal->set->top;
    const size_t parent_len = (size_t)(strrchr(top, '/') - top);
    AUTO(free) char *parent = xstrndup(top, parent_len + 1);
    const int r = enter_namespace_of_directory(parent);

    if (r < 0)
        (void)err_errno(&removal->err, -r, "create a mount namespace");
    for (char **point = removal->set->points; *point && removal->err.code == 0; point++) {
        isolated_progress();
        (void)path_remove_tree(*point + parent_len, &removal->err);
    }
    return NULL;
}

static int remove_mount_points(const struct mount_set *set, struct err *err)
{
    struct point_removal removal = { .set = set, .err = ERR_INIT };
    pthread_t thread;

    isolated_set_path(set->top);
    effect("remove mount points");
    const int errnum = pthread_create(&thread, NULL, point_removal_run, &removal);
    if (errnum != 0)
        return err_errno(err, errnum, "unmount %s: start a thread", set->top);
    (void)pthread_join(thread, NULL);
    if (removal.err.code == 0)
        return 0;
    return err_set(err, removal.err.code, "unmount %s: %s", set->top, removal.err.msg);
}

/* ---- choosing the unmount method ---- */

static int unmount_tree(const char *top, const char *but, const char *copy_marker, bool external, struct err *err)
{
    AUTO(mount_set_done)
    struct mount_set set = {
        .top = top, .but = but, .copy_marker = copy_marker, .points = strv_new(), .parent_ids = strv_new()
    };
    int r = mount_table_each(NULL, mount_set_add, &set, err);

    if (r < 0)
        return r;
    const bool nested = mount_set_is_nested(&set);
    if ((set.has_foreign_type || nested) && !external)
        return VOLUMES_EXTERNAL_MOUNTS;
    strv_sort(set.points); /* An outer mount point takes the inner ones along, so their paths are never followed. */
    if (nested || set.has_copies)
        return remove_mount_points(&set, err);
    for (char **point = set.points; *point && r == 0; point++) {
        isolated_set_path(*point);
        r = unmount_without_links(*point, err);
    }
    return r;
}

int unmount_below(const char *dir, const char *but, bool external, struct err *err)
{
    AUTO(free) char *real = realpath(dir, NULL);

    if (!real)
        return errno == ENOENT ? 0 : err_errno(err, errno, "%s", dir);
    /* Most copies are peers, which go with the original. So a worker ignores them, and reports a busy directory. */
    AUTO(free) char *copy_marker = external ? xasprintf("%s/", strrchr(real, '/')) : NULL;
    return unmount_tree(real, but, copy_marker, external, err);
}

int mount_point_remove(const char *path, struct err *err)
{
    const char *name = strrchr(path, '/');
    AUTO(free) char *parent = xstrndup(path, (size_t)(name - path));
    struct stat st;

    if (cached_stat(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, &st) < 0 && errno == ENOENT)
        return 0;
    AUTO(free) char *real_parent = realpath(parent, NULL); /* The mount itself may hang, so it is not resolved. */
    if (!real_parent)
        return err_errno(err, errno, "%s", parent);
    AUTO(free) char *real = xasprintf("%s%s", real_parent, name);
    const int r = unmount_tree(real, NULL, NULL, true, err);
    if (r < 0)
        return r;
    if (rmdir(real) == 0 || errno == ENOENT || errno == ENOTEMPTY)
        return 0;
    if (errno == ENOTDIR) {
        if (unlink(real) == 0)
            return 0;
    }
    return err_errno(err, errno, "remove %s", path);
}
