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
#include "base/state_file.h"
#include "base/str.h"
#include "init/init.h"

#define CGROUP_RECORD "group"
enum { CGROUP_REMOVE_MS = 5000 };

int bundle_cgroup_create(const struct bundle_cgroup *g, struct arena *arena, const char **ret_files, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" CGROUP_RECORD, g->dir);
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
    if (r == 0 && g->delegated)
        r = rt_cgroup_delegate(g->cgroups, g->path, g->uid, g->gid, err);
    if (r < 0)
        return r;
    if (g->limits->cpuset_cpus || g->limits->cpuset_mems)
        which |= RT_CGROUP_JOIN_CPUSET;
    procs = rt_cgroup_join_files(g->cgroups, g->path, which | (g->delegated ? RT_CGROUP_JOIN_DELEGATED : 0));
    for (char **file = procs; *file; file++)
        buf_printf(&joined, "%s%s", file == procs ? "" : ":", *file);
    *ret_files = arena_strdup(arena, buf_str(&joined));
    return *ret_files ? 0 : err_set(err, -E2BIG, "the paths of the cgroups are too long");
}

struct cgroup_record {
    const char *dir;
    char *cgroup;
};

/* The cgroup and the bundle are both named after the container. A torn record could name the cgroup of all pods. */
static int parse_cgroup_record(void *user, const char *text, size_t len, struct err *err)
{
    struct cgroup_record *record = user;

    if (strlen(text) != len || text[0] != '/' || !str_has_suffix(text, strrchr(record->dir, '/')))
        return err_set(err, -EINVAL, "it does not name the container's cgroup");
    record->cgroup = xstrdup(text);
    return 0;
}

/* The record is written before the cgroup is created, and removed after it. If it is damaged, the cgroup is removed
 * with that of the pod. */
int bundle_cgroup_remove(struct rt_cgroups *cgroups, const char *dir, bool *ret_recorded, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" CGROUP_RECORD, dir);
    struct cgroup_record record = { .dir = dir };
    const struct state_file file = {
        .path = path, .max_bytes = LIMIT_PATH_BYTES, .parse = parse_cgroup_record, .user = &record
    };
    int r = state_file_load(&file, err);

    *ret_recorded = r <= 0;
    if (r == 0)
        r = rt_cgroup_remove(cgroups, record.cgroup, CGROUP_REMOVE_MS, err);
    free(record.cgroup);
    return r < 0 ? r : 0;
}

int bundle_cgroup_forget(const char *dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" CGROUP_RECORD, dir);

    effect("forget the group");
    return unlink(path) < 0 ? err_errno(err, errno, "%s", path) : 0;
}

/* Every node has this directory. Only the child sees the mount on it. */
#define NEW_ROOT "/tmp"

/* The child shares the caller's descriptor table, so its exit closes nothing. */
static int create_empty_mount_ns_in_child(void *arg)
{
    int *ret_fd = arg;
    AUTO(close) int fd = open("/proc/self/ns", O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    if (unshare(CLONE_NEWNS) < 0)
        return -errno;
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return -errno;
    if (mount("tmpfs", NEW_ROOT, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,mode=0711") < 0)
        return -errno;
    if (mkdir(NEW_ROOT INIT_STAGING_DIR, 0711) < 0)
        return -errno;
    if (chdir(NEW_ROOT) < 0)
        return -errno;
    *ret_fd = openat(fd, "mnt", O_RDONLY | O_CLOEXEC);
    if (*ret_fd < 0)
        return -errno;
    if (syscall(SYS_pivot_root, ".", ".") < 0)
        return -errno;
    if (umount2(".", MNT_DETACH) < 0)
        return -errno;
    return 0;
}

int bundle_empty_mount_ns_new(int *ret_fd, struct err *err)
{
    AUTO(close) int fd = -1;
    int result = 0;
    int r;

    effect("small mount namespace");
    r = proc_call(create_empty_mount_ns_in_child, &fd, &result, err);
    if (r < 0)
        return r;
    if (result < 0)
        return err_errno(err, -result, "create an empty mount namespace");
    *ret_fd = TAKE_FD(fd);
    return 0;
}
