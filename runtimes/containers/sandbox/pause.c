/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pause.c - starts and kills oarsman-pause.
 *
 * The program joins the pod's namespaces, creates the pid namespace and its init process, prints that process's pid and
 * exits. The sandbox's directory is one of its arguments, so that an unrecorded process can be found.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "sandbox_internal.h"

#define PAUSE_DEADLINE_MS 10000

int pin_pid_namespace(const struct sandbox *b, int64_t pid, struct err *err)
{
    char source[64];

    (void)snprintf(source, sizeof(source), "/proc/%lld/ns/pid", (long long)pid);
    effect("hold pid namespace");
    if (mount(source, b->pid_path, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "bind-mount %s", source);
    return 0;
}

/* The pause process gets its own cgroup below the pod's, because cgroup v2 allows processes only in leaf cgroups. */
char *pause_cgroup(const struct sandbox *b)
{
    return xasprintf("%s/pause", b->record.cgroup_parent);
}

int pause_create_cgroup(const struct sandbox *b, char ***ret_procs, struct err *err)
{
    AUTO(free) char *path = NULL;
    int r;

    if (!sandbox_has_cgroup(b))
        return 0;
    path = pause_cgroup(b);
    r = rt_cgroup_make_recorded(b->s->cgroups, path, NULL, err);
    if (r == 0)
        *ret_procs = rt_cgroup_join_files(b->s->cgroups, path, RT_CGROUP_JOIN_ALL);
    return r;
}

int pause_spawn(const struct sandbox *b, const char *selinux_label, int64_t *ret_pid, struct err *err)
{
    AUTO(buf_done) struct buf out = BUF_INIT(64);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(strv_free) char **procs = NULL;
    const char *net = b->place.net_ns ? "net" : "-";
    const char *ipc = b->place.ipc_ns ? "ipc" : "-";
    const char *uts = b->place.uts_ns ? "uts" : "-";
    const char *user = b->place.user_ns ? "user" : "-";
    const char *argv[] = { "oarsman-pause", b->object.dir, net, ipc, uts, user, selinux_label, NULL };
    struct proc_spec spec = { .path = b->s->pause, .argv = argv };
    struct proc_exit exit;
    int r;

    if (!b->s->pause)
        return err_set(err, -ENOTSUP, "oarsman-pause is not installed: the containers cannot share a pid namespace");
    r = pause_create_cgroup(b, &procs, err);
    if (r < 0)
        return r;
    spec.cgroup_procs = (const char *const *)procs;
    effect("pause");
    r = proc_run(&spec, PAUSE_DEADLINE_MS, &out, &text, &exit, err);
    if (r < 0)
        return r;
    if (exit.code != 0 || str_to_i64(buf_str(&out), 2, INT32_MAX, ret_pid) < 0)
        return err_set(err, -EIO, "oarsman-pause: %s", str_or(buf_str(&text), "no error message"));
    return 0;
}

int pause_start(const struct sandbox *b, struct pause_process *ret, struct err *err)
{
    int64_t pid = 0;
    int r = pause_spawn(b, b->pause_label, &pid, err);

    if (r < 0)
        return r;
    r = proc_start_time((pid_t)pid, &ret->start_ticks);
    if (r < 0)
        return err_errno(err, -r, "read the start time of oarsman-pause");
    ret->pid = pid;
    return pin_pid_namespace(b, pid, err);
}

int pause_kill(struct sandbox *b, struct err *err)
{
    AUTO(close) int fd = -1;
    int r = 0;

    if (b->standby.state != STANDBY_ABSENT)
        return standby_kill(b, err);
    if (b->record.shared_pid && !b->record.made)
        r = rt_object_kill_strays(b, err); /* A killed agent may have started a pause process without recording it. */
    if (r < 0)
        return r;
    if (b->record.pause_pid <= 0)
        return 0;

    r = proc_open((pid_t)b->record.pause_pid, b->record.pause_start_ticks, &fd);
    effect("end pause");
    /* The pause process has no state to save. Its exit kills the other processes of the pid namespace. */
    if (r == 0) {
        if (syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) < 0)
            r = -errno;
    }
    return r < 0 && r != -ESRCH ? err_errno(err, -r, "kill oarsman-pause") : 0;
}
