/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/precreate.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "init/init.h"

#define GROUP_FILE "group"
enum { GROUP_REMOVE_MS = 5000 };

int launched_group_make(const struct launched_group *g, struct arena *arena, const char **ret_files, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" GROUP_FILE, g->dir);
    AUTO(strv_free) char **procs = NULL;
    AUTO(buf_done) struct buf joined = BUF_TEXT;
    unsigned which = RT_CGROUP_JOIN_ALL | (g->rules ? RT_CGROUP_JOIN_REST : 0);
    int r;

    effect("name of the group");
    r = file_write_atomic(AT_FDCWD, path, g->path, strlen(g->path), 0600, 0, err);
    if (r < 0)
        return r;
    effect("group");
    r = rt_cgroup_make_container(g->cgroups, g->path, g->limits, g->weights, err);
    if (r == 0 && g->rules)
        r = rt_cgroup_make_rest(g->cgroups, g->path, g->rules, g->rules_len, g->oom_group, err);
    if (r < 0)
        return r;
    procs = rt_cgroup_join_files(g->cgroups, g->path, which);
    for (char **file = procs; *file; file++)
        buf_printf(&joined, "%s%s", file == procs ? "" : ":", *file);
    *ret_files = arena_strdup(arena, buf_str(&joined));
    return *ret_files ? 0 : err_set(err, -E2BIG, "the paths of the groups are too long");
}

/* A bundle is ours if it has the name of the group, which is written first and goes last. */
int launched_group_remove(struct rt_cgroups *cgroups, const char *dir, bool *ret_is_ours, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" GROUP_FILE, dir);
    AUTO(buf_done) struct buf group = BUF_INIT(LIMIT_PATH_BYTES);
    struct err own = ERR_INIT;
    int r = file_read(AT_FDCWD, path, &group, &own);

    *ret_is_ours = r != -ENOENT;
    if (r == -ENOENT)
        return 0;
    if (r == 0)
        r = rt_cgroup_remove(cgroups, buf_str(&group), GROUP_REMOVE_MS, &own);
    if (r < 0 && err)
        err_copy(err, &own);
    return r;
}

int launched_group_forget(const char *dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" GROUP_FILE, dir);

    effect("forget the group");
    return unlink(path) < 0 ? err_errno(err, errno, "%s", path) : 0;
}

/* Mounted over a folder that every node has; the child alone sees it. */
#define PLACE "/tmp"

static int small_namespace_in_child(void *arg)
{
    int *ret_fd = arg;
    int fd = open("/proc/self/ns", O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", PLACE, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,mode=0711") < 0 ||
        mkdir(PLACE LAUNCH_STAGE, 0711) < 0 || chdir(PLACE) < 0)
        return -errno;
    *ret_fd = openat(fd, "mnt", O_RDONLY | O_CLOEXEC);
    if (*ret_fd < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0)
        return -errno;
    return 0;
}

int launched_namespace_new(int *ret_fd, struct err *err)
{
    int fd = -1, result = 0;
    int r;

    effect("small mount namespace");
    r = proc_call(small_namespace_in_child, &fd, &result, err);
    if (r < 0)
        return r;
    if (result < 0)
        return err_errno(err, -result, "make a small mount namespace");
    *ret_fd = fd;
    return 0;
}
