/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroup_delegate.c - gives a container a v2 cgroup that it may write to.
 *
 * The container gets a child of its cgroup as the root of its cgroup namespace, so it cannot reach the files that limit
 * it. With a single level that would depend on the node's mount option nsdelegate. The child has a copy of the limits,
 * because programs size their heaps and thread pools by those files. See "Delegation" in the kernel's cgroup-v2.rst.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup_internal.h"

/* Cgroups take kernel memory that is not all charged, and ids, of which a machine has 65,535. */
#define LIMIT_DELEGATED_CGROUPS "1000"
#define LIMIT_DELEGATED_DEPTH   "15"

static int delegate_copy_file(const char *dir, const char *name, struct err *err)
{
    AUTO(free) char *from = xasprintf("%s/%s", dir, name), *to = xasprintf("%s" RT_CGROUP_DELEGATED "/%s", dir, name);
    AUTO(buf_done) struct buf wanted = BUF_INIT(64 * KIB);
    AUTO(buf_done) struct buf current = BUF_INIT(64 * KIB);
    int r = file_read_optional(AT_FDCWD, to, &current, err);

    if (r == PATH_PRESENT)
        r = file_read_optional(AT_FDCWD, from, &wanted, err);
    if (r != PATH_PRESENT || str_eq(buf_str(&wanted), buf_str(&current)))
        return r < 0 ? r : 0;
    effect("cgroup limit");
    return file_write_value(AT_FDCWD, to, buf_str(&wanted), err);
}

int cgroup_delegate_copy_limits(const struct rt_cgroups *c, const char *path, struct err *err)
{
    static const char *const files[] = { "memory.max",      "memory.high", "memory.min",      "memory.low",
                                         "memory.swap.max", "cpu.max",     "cpu.weight",      "cpuset.cpus",
                                         "cpuset.mems",     "pids.max",    "hugetlb.2MB.max", "hugetlb.1GB.max" };
    AUTO(free) char *dir = rt_cgroup_memory_dir(c, path), *child = xasprintf("%s" RT_CGROUP_DELEGATED, dir);
    int r = c->version->number == 2 ? path_presence(child, err) : PATH_ABSENT;

    for (size_t i = 0; r == 0 && i < ARRAY_LEN(files); i++) {
        r = delegate_copy_file(dir, files[i], err);
        if (r == -EINVAL || r == -EBUSY || r == -ENOSPC) { /* The container's own settings conflict with the copy. */
            err_clear(err);
            r = 0;
        }
    }
    return r < 0 ? r : 0;
}

int rt_cgroup_delegate(const struct rt_cgroups *c, const char *path, uid_t uid, gid_t gid, struct err *err)
{
    static const char *const owned[] = {
        ".", "cgroup.procs", "cgroup.threads", "cgroup.subtree_control", "memory.oom.group", "memory.reclaim"
    };
    AUTO(free) char *name = rt_cgroup_name(c, path), *dir = rt_cgroup_memory_dir(c, path);
    AUTO(free) char *child = xasprintf("%s" RT_CGROUP_DELEGATED, dir);
    AUTO(close) int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_errno(err, errno, "open cgroup %s", path);
    effect("cgroup delegation");
    if (file_write_value(fd, "cgroup.max.descendants", LIMIT_DELEGATED_CGROUPS, err) < 0)
        return err_wrap(err, "cgroup %s", path);
    if (file_write_value(fd, "cgroup.max.depth", LIMIT_DELEGATED_DEPTH, err) < 0)
        return err_wrap(err, "cgroup %s", path);
    cgroup_pass_controllers_on(cgroup_hierarchy_of(c, CGROUP_MEMORY), name);
    if (mkdir(child, 0755) < 0)
        return err_errno(err, errno, "create cgroup %s", child);
    if (chmod(child, 0755) < 0)
        return err_errno(err, errno, "create cgroup %s", child);
    for (size_t i = 0; i < ARRAY_LEN(owned); i++) {
        AUTO(free) char *file = xasprintf("%s/%s", child, owned[i]);

        if (chown(file, uid, gid) < 0 && errno != ENOENT)
            return err_errno(err, errno, "chown %s", file);
    }
    const int r = delegate_copy_file(dir, "memory.oom.group", err);
    return r < 0 ? r : cgroup_delegate_copy_limits(c, path, err);
}

void cgroup_remove_children(int parent_fd, const char *name, int depth)
{
    AUTO(close) int fd = depth > 0 ? openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    AUTO(closedir) DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (!dir)
        return;
    const int dir_fd = TAKE_FD(fd);
    for (const struct dirent *e; (e = readdir(dir));) {
        if (e->d_type != DT_DIR || str_eq(e->d_name, ".") || str_eq(e->d_name, ".."))
            continue;
        cgroup_remove_children(dir_fd, e->d_name, depth - 1);
        (void)unlinkat(dir_fd, e->d_name, AT_REMOVEDIR); /* The removal of the parent reports what remains. */
    }
}
