/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/cni/netns.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

const char *cni_netns_path(struct arena *arena, const char *dir, const char *sandbox_id)
{
    return dir ? arena_printf(arena, "%s/cni-%s", dir, sandbox_id) : NULL;
}

/* This runs in a child process. */
static int mount_new_netns(void *path)
{
    if (unshare(CLONE_NEWNET) < 0)
        return -errno;
    return mount("/proc/self/ns/net", path, NULL, MS_BIND, NULL) < 0 ? -errno : 0;
}

static int add_new_netns(const char *path, struct err *err)
{
    AUTO(free) char *target = xstrdup(path);
    int result = 0;

    if (proc_call(mount_new_netns, target, &result, err) < 0)
        return err->code;
    return result < 0 ? err_errno(err, -result, "create the network namespace %s", path) : 0;
}

int cni_netns_add(const char *source, const char *path, struct err *err)
{
    AUTO(free) char *dir = xstrdup(path);

    effect("named namespace file");
    if (path_mkdirs(dirname(dir), 0755, err) < 0)
        return err->code;
    if (mknod(path, S_IFREG | 0444, 0) < 0)
        return err_errno(err, errno, "create %s", path);
    effect("named namespace");
    if (!source)
        return add_new_netns(path, err);
    return mount(source, path, NULL, MS_BIND, NULL) < 0 ? err_errno(err, errno, "mount %s at %s", source, path) : 0;
}

int cni_netns_remove(const char *path, struct err *err)
{
    effect("named namespace removal");
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0) {
        if (errno == ENOENT || errno == ENOTDIR)
            return 0;
        if (errno != EINVAL) /* EINVAL means that nothing is mounted there. */
            return err_errno(err, errno, "unmount %s", path);
    }
    effect("named namespace file removal");
    /* The first "ip netns add" covers the directory with a copy of itself. If mounts do not propagate there, the
     * covered mount cannot be reached any more and keeps the file busy. That must not keep the pod from ending. */
    if (unlink(path) < 0 && errno != ENOENT && errno != EBUSY)
        return err_errno(err, errno, "remove %s", path);
    return 0;
}

bool cni_netns_exists(const char *path)
{
    struct statfs fs;

    if (str_empty(path))
        return false;
    return statfs(path, &fs) == 0 ? fs.f_type == NSFS_MAGIC : errno != ENOENT && errno != ENOTDIR;
}
