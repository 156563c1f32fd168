/* SPDX-License-Identifier: Apache-2.0 */
#include "delegation.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "cgroup/cgroup.h"

#define CGROUPS         "/sys/fs/cgroup"
#define UNIT_FILE       "/run/systemd/system/" DELEGATION_UNIT
#define UNIT_PROPERTIES "/run/systemd/system.control/" DELEGATION_UNIT ".d" /* of "systemctl set-property" */

enum { SYSTEMD_MS = 30000, SHARES_PER_CPU = 1024 };

static int delegation_systemctl(const char *const *argv, struct buf *out, struct err *err)
{
    AUTO(buf_done) struct buf error_output = BUF_INIT(KIB);
    struct proc_exit exit = { .code = 0 };
    int r = proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, SYSTEMD_MS, out, &error_output, &exit, err);

    if (r < 0)
        return r;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "cgroupDriver: systemd: %s timed out after %d s", argv[0], SYSTEMD_MS / 1000);
    if (exit.code)
        return err_set(err, -EIO, "cgroupDriver: systemd: %s: %.*s", argv[0],
                       (int)strcspn(buf_str(&error_output), "\n"), buf_str(&error_output));
    return 0;
}

int delegation_find(char **ret_cgroup, struct err *err)
{
    static const char *const show[] = {
        "systemctl", "show", "--property=ControlGroup", "--value", DELEGATION_UNIT, NULL
    };
    AUTO(buf_done) struct buf out = BUF_INIT(KIB);
    int r = delegation_systemctl(show, &out, err);

    *ret_cgroup = r < 0 ? NULL : xstrndup(buf_str(&out), strcspn(buf_str(&out), "\n"));
    return r;
}

/*
 * systemd starts a unit's main process in the unit's own cgroup. On cgroup v2 that fails once the cgroup passes
 * controllers on to the pods, so such a unit could never be started again. This unit therefore has no main process.
 * ExecStartPost and ExecStop run in the child cgroup ".control", and the unit is active while its cgroup has any
 * process. The "sleep" keeps systemd from removing the cgroups of a node without pods.
 */
#define IN_UNIT_CGROUP "/bin/sh -c 'cd \"" CGROUPS "$$(sed -n s/^0:://p /proc/self/cgroup)/..\" || exit; "
#define UNIT_TEXT                                                                                                   \
    "[Unit]\n"                                                                                                      \
    "Description=cgroups of Kubernetes pods\n"                                                                      \
    "DefaultDependencies=no\n" /* The agent ends the pods at a shutdown. */                                         \
    "[Service]\n"                                                                                                   \
    "Type=oneshot\n"                                                                                                \
    "RemainAfterExit=yes\n"                                                                                         \
    "ExecStartPost=" IN_UNIT_CGROUP "mkdir -p unit; sleep infinity & echo $$! >unit/cgroup.procs'\n"                \
    "ExecStop=-" IN_UNIT_CGROUP "while read pid <unit/cgroup.procs; do kill $$pid; sleep 0.05; done 2>/dev/null'\n" \
    "Delegate=yes\n"                                                                                                \
    "KillMode=process\n"                                                                                            \
    "TasksMax=infinity\n"                                                                                           \
    "Slice=%s\n"                                                                                                    \
    "CPUWeight=%" PRIu64 "\n"

/* The unit is not transient, because systemd forgets a transient unit when it is stopped. */
static int start_unit(const char *slice, struct err *err)
{
    static const char *const reset[] = { "systemctl", "reset-failed", DELEGATION_UNIT, NULL };
    static const char *const restart[] = { "systemctl", "restart", DELEGATION_UNIT, NULL };
    /* The pods' CPU weight is proportional to the number of CPUs, as for the kubelet's kubepods cgroup. */
    const uint64_t shares = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN) * SHARES_PER_CPU;
    AUTO(free) char *text = xasprintf(UNIT_TEXT, slice, rt_cgroup_weight(shares, RT_CGROUP_WEIGHTS_LINEAR));
    struct err ignored = ERR_INIT;

    if (file_write_atomic(AT_FDCWD, UNIT_FILE, text, strlen(text), 0644, 0, err) < 0)
        return err->code;
    (void)delegation_systemctl(reset, NULL,
                               &ignored); /* This unloads the failed transient unit of an earlier release. */
    return delegation_systemctl(restart, NULL, err);
}

static int ensure_unit(const char *slice, char **ret_cgroup, struct err *err)
{
    if (delegation_find(ret_cgroup, err) < 0)
        return err->code;
    if (!str_empty(*ret_cgroup))
        return 0;
    free(TAKE_PTR(*ret_cgroup));
    if (start_unit(slice, err) < 0 || delegation_find(ret_cgroup, err) < 0)
        return err->code;
    return str_empty(*ret_cgroup) ? err_set(err, -EIO, "cgroupDriver: systemd: " DELEGATION_UNIT " has no cgroup") : 0;
}

/* "/kubelet" is the slice kubelet.slice, and "/a/b" is a-b.slice, as a kubelet reads cgroupRoot. */
static char *slice_of(const char *cgroup_root)
{
    AUTO(free) char *path = path_clean(cgroup_root);

    for (char *c = path + 1; *c; c++)
        if (*c == '/')
            *c = '-';
    return str_has_suffix(path, ".slice") ? xstrdup(path + 1) : xasprintf("%s.slice", path[1] ? path + 1 : "-");
}

int delegation_acquire(const char *cgroup_root, char **ret_cgroup, struct err *err)
{
    AUTO(free) char *slice = slice_of(cgroup_root);

    return ensure_unit(slice, ret_cgroup, err);
}

/* Checks ActiveState, because systemd still reports the cgroup of a stopped unit while processes are in it. */
int delegation_renew(const char *cgroup, struct err *err)
{
    static const char *const show[] = {
        "systemctl", "show", "--property=ActiveState", "--value", DELEGATION_UNIT, NULL
    };
    AUTO(strv_free) char **levels = strv_split(cgroup, '/'); /* "", the slices, and the unit */
    AUTO(buf_done) struct buf state = BUF_INIT(KIB);
    const size_t len = strv_len(levels);

    if (delegation_systemctl(show, &state, err) < 0)
        return err->code;
    if (!str_eq(buf_str(&state), "inactive\n") && !str_eq(buf_str(&state), "failed\n"))
        return 0;
    return start_unit(len > 2 ? levels[len - 2] : "-.slice", err);
}

int delegation_release(struct err *err)
{
    static const char *const stop[] = { "systemctl", "stop", DELEGATION_UNIT, NULL };
    const int r = delegation_systemctl(stop, NULL, err);

    if (r < 0)
        return r;
    (void)unlink(UNIT_FILE);
    return path_remove_tree(UNIT_PROPERTIES, err);
}
