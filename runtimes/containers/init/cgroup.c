/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/sched.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "init/init.h"

enum { IOPRIO_OF_PROCESS = 1, REMOVE_MS = 2000, CPUS_MAX = 8192 /* the largest CONFIG_NR_CPUS */ };

int init_cgroup_path(const struct oci_config *c, const char *given, struct arena *arena, const char **ret,
                     struct err *err)
{
    const char *path = c->linux_.cgroups_path;

    *ret = NULL;
    if (given || str_empty(path))
        return 0;
    if (strchr(path, ':'))
        return err_set(err, -EOPNOTSUPP, "linux.cgroupsPath: the systemd notation \"%s\" is not supported", path);
    *ret = path[0] == '/' ? path : arena_printf(arena, "/%s", path);
    return *ret ? 0 : err_set(err, -E2BIG, "linux.cgroupsPath: too long");
}

static int read_device_rules(const struct oci_resources *r, struct rt_device_rule *ret, struct err *err)
{
    for (size_t i = 0; i < r->devices.len; i++) {
        const struct oci_device_rule *d = &r->devices.items[i];
        const char *type = str_or(d->type, "a"), *access = str_or(d->access, "rwm");

        if (!strchr("abc", type[0]) || type[1] || access[strspn(access, "rwm")])
            return err_set(err, -EINVAL, "linux.resources.devices[%zu]: type \"%s\", access \"%s\"", i, type, access);
        const int64_t major_nr = d->major.has ? d->major.value : -1;
        const int64_t minor_nr = d->minor.has ? d->minor.value : -1;
        ret[i] = (struct rt_device_rule){
            .allow = d->allow, .type = type[0], .major = major_nr, .minor = minor_nr, .access = access
        };
    }
    return 0;
}

static int create_with_limits(const struct oci_resources *r, const char *path, char ***ret_files, struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    AUTO(free) struct rt_device_rule *rules = xcalloc(r->devices.len + 1, sizeof(*rules));
    const struct rt_cgroups_config config = { .prefix = NULL };
    const struct rt_resources limits = { .cpu_shares = r->cpu.shares,
                                         .cpu_quota_us = r->cpu.quota,
                                         .cpu_period_us = r->cpu.period,
                                         .memory_bytes = r->memory.limit,
                                         .pids = r->pids.limit };
    struct rt_cgroup_usage usage;

    if (read_device_rules(r, rules, err) < 0)
        return err->code;
    if (rt_cgroups_open(&config, &all, err) < 0)
        return err->code;
    /* All processes of the cgroup are killed with the container, so a cgroup that is in use is refused. */
    const int code = rt_cgroup_usage(all, path, &usage, err);
    if (code < 0 && code != -ENOENT)
        return code;
    err_clear(err);
    if (code == 0 && usage.pids > 0)
        return err_set(err, -EEXIST, "linux.cgroupsPath: the cgroup %s already has processes", path);
    if (rt_cgroup_make(all, path, &limits, err) < 0)
        return err->code;
    if (rt_cgroup_make_rest(all, path, rules, r->devices.len, false, err) < 0)
        return err->code;
    *ret_files = rt_cgroup_join_files(all, path, RT_CGROUP_JOIN_ALL | RT_CGROUP_JOIN_REST);
    return 0;
}

/* Opens the directory of file if that is a v2 cgroup, or returns -1. */
static int open_v2_directory(const char *file)
{
    const char *slash = str_has_suffix(file, "/cgroup.procs") ? strrchr(file, '/') : NULL;
    AUTO(free) char *dir = slash ? xstrndup(file, (size_t)(slash - file)) : NULL;
    AUTO(close) int fd = dir ? open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    struct statfs fs;

    return fd >= 0 && fstatfs(fd, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC ? TAKE_FD(fd) : -1;
}

int init_cgroup_open(const struct oci_config *c, const char *given, const char *path, struct init_cgroup *ret,
                     struct err *err)
{
    struct init_cgroup g = { .files = given ? strv_split(given, ':') : strv_new(), .v2_fd = -1 };
    struct statfs fs;

    if (path) {
        if (create_with_limits(&c->linux_.resources, path, &g.files, err) < 0)
            return err->code;
    }
    g.fds = xcalloc(strv_len(g.files) + 1, sizeof(*g.fds));
    for (size_t i = 0; g.files[i]; i++) {
        g.fds[i] = open(g.files[i], O_WRONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
        if (g.fds[i] < 0 || fstatfs(g.fds[i], &fs) < 0)
            return err_errno(err, errno, "join the cgroup: %s", g.files[i]);
        if (fs.f_type != CGROUP_SUPER_MAGIC && fs.f_type != CGROUP2_SUPER_MAGIC)
            return err_set(err, -EINVAL, "join the cgroup: %s is not in a cgroup file system", g.files[i]);
        if (g.v2_fd < 0) {
            g.v2_fd = open_v2_directory(g.files[i]);
            if (g.v2_fd >= 0)
                g.clone_into = g.files[i];
        }
    }
    *ret = g;
    return 0;
}

/* Works like clone3(), but also fails if the child dies before it runs. With CLONE_INTO_CGROUP, Linux 6.14 and some
 * other versions kill the child if cgroup.kill was ever applied to its cgroup or to that of its parent. */
static pid_t clone_and_confirm(struct clone_args *args, int *pidfd)
{
    int fds[2];
    char byte = 0;

    if (pipe2(fds, O_CLOEXEC) < 0)
        return -1;
    AUTO(close) int read_fd = fds[0];
    const pid_t pid = (pid_t)syscall(SYS_clone3, args, sizeof(*args));
    if (pid == 0) {
        if (write(fds[1], &byte, 1) != 1)
            _exit(1);
    }
    (void)close(fds[1]);
    if (pid <= 0)
        return pid;
    if (TEMP_FAILURE_RETRY(read(read_fd, &byte, 1)) != 0)
        return pid;
    (void)TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
    if (pidfd)
        (void)close(TAKE_FD(*pidfd));
    errno = ECHILD;
    return -1;
}

/* libc does not know about this child and keeps the parent's thread id. It asks the kernel where the id matters. */
pid_t init_cgroup_fork(struct init_cgroup *g, uint64_t flags, int *ret_pidfd)
{
    struct clone_args args = { .flags = flags | CLONE_PIDFD | CLONE_INTO_CGROUP,
                               .pidfd = (uint64_t)(uintptr_t)ret_pidfd,
                               .exit_signal = SIGCHLD,
                               .cgroup = (uint64_t)g->v2_fd };
    const pid_t pid = g->v2_fd < 0 ? -1 : clone_and_confirm(&args, ret_pidfd);

    if (pid >= 0)
        return pid;
    g->clone_into = NULL; /* Without CLONE_INTO_CGROUP, the child joins this cgroup like the others. */
    args.flags &= ~(uint64_t)CLONE_INTO_CGROUP;
    args.cgroup = 0;
    return (pid_t)syscall(SYS_clone3, &args, sizeof(args));
}

pid_t init_cgroup_fork_into(const char *procs_file)
{
    AUTO(close) int fd = open_v2_directory(procs_file);
    struct clone_args args = { .flags = CLONE_INTO_CGROUP, .exit_signal = SIGCHLD, .cgroup = (uint64_t)fd };

    return fd < 0 ? -1 : clone_and_confirm(&args, NULL);
}

void init_reset_cpu_affinity(pid_t pid)
{
    cpu_set_t all[CPUS_MAX / CPU_SETSIZE];

    memset(all, 0xff, sizeof(all));
    (void)sched_setaffinity(pid, sizeof(all), all);
}

void init_reset_priority(pid_t pid)
{
    (void)sched_setscheduler(pid, SCHED_OTHER, &(struct sched_param){ .sched_priority = 0 });
    (void)setpriority(PRIO_PROCESS, (id_t)pid, 0);
    (void)syscall(SYS_ioprio_set, IOPRIO_OF_PROCESS, pid, 0);
}

int init_cgroup_join(const struct init_cgroup *g, struct err *err)
{
    init_reset_priority(0); /* A cpu cgroup may refuse a real-time process. */
    for (size_t i = 0; g->files[i]; i++) {
        if (g->files[i] != g->clone_into) {
            if (write(g->fds[i], "0", 1) != 1)
                return err_errno(err, errno, "join the cgroup: %s", g->files[i]);
        }
        (void)close(g->fds[i]);
    }
    if (g->v2_fd >= 0)
        (void)close(g->v2_fd);
    init_reset_cpu_affinity(0);
    return 0;
}

bool init_cgroup_has_controllers_enabled(const struct init_cgroup *g)
{
    AUTO(close) int fd = g->v2_fd >= 0 ? openat(g->v2_fd, "cgroup.subtree_control", O_RDONLY | O_CLOEXEC) : -1;
    char first;

    if (fd < 0)
        return false;
    return read(fd, &first, 1) == 1 && first != '\n';
}

bool init_cgroup_is_delegated(const struct init_cgroup *g)
{
    return g->clone_into && str_has_suffix(g->clone_into, RT_CGROUP_DELEGATED "/cgroup.procs");
}

/* file is "MOUNT/a/b/cgroup.procs", and path is "/a/b/c". Returns "/c", or NULL if path is not below that cgroup. */
static const char *path_below_cgroup(const char *file, const char *path)
{
    for (size_t len = strlen(path); len-- > 1;) {
        AUTO(free) char *suffix = path[len] == '/' ? xasprintf("%.*s/cgroup.procs", (int)len, path) : NULL;

        if (suffix && str_has_suffix(file, suffix))
            return path + len;
    }
    return NULL;
}

int init_cgroup_follow(struct init_cgroup *g, pid_t pid, struct err *err)
{
    AUTO(free) char *path = xasprintf("/proc/%d/cgroup", (int)pid);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(close) int dir_fd = -1;
    const char *below = NULL;
    size_t index = 0;
    int procs_fd;

    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err->code;
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    for (char **line = lines; *line && g->clone_into; line++)
        if (str_has_prefix(*line, "0::"))
            below = path_below_cgroup(g->clone_into, *line + strlen("0::"));
    if (!below)
        return 0;
    if (path_open_beneath(g->v2_fd, below, O_RDONLY | O_DIRECTORY, 0, &dir_fd, err) < 0)
        return err_wrap(err, "join the cgroup of the container's init process");
    if (path_open_beneath(dir_fd, "cgroup.procs", O_WRONLY, 0, &procs_fd, err) < 0)
        return err_wrap(err, "join the cgroup of the container's init process");
    while (g->files[index] != g->clone_into)
        index++;
    (void)close(g->fds[index]);
    (void)close(g->v2_fd);
    g->fds[index] = procs_fd;
    g->v2_fd = TAKE_FD(dir_fd);
    return 0;
}

void init_cgroup_remove(const char *path)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    const struct rt_cgroups_config config = { .prefix = NULL };

    if (str_empty(path))
        return;
    if (rt_cgroups_open(&config, &all, NULL) == 0)
        (void)rt_cgroup_remove(all, path, REMOVE_MS, NULL); /* A cgroup that remains is empty and harmless. */
}
