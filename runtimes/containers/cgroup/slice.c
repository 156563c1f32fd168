/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup/slice.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "cgroup_internal.h"

#define PROPERTIES_DIR "/run/systemd/system.control/%s.d"
#define PODS_SLICE     "kubepods.slice"
#define DROP_IN_PATH   "%s/10-oarsman.conf"

enum { SYSTEMCTL_MS = 30000, DEFAULT_PERIOD_US = 100000 };

const struct rt_cgroups *rt_cgroups_without_prefix(const struct rt_cgroups *c, struct arena *arena)
{
    struct rt_cgroups *copy = arena_copy(arena, c, sizeof(*c));

    copy->prefix = arena_strdup(arena, "");
    return copy;
}

static void slice_add_limit(char ***properties, const char *name, int64_t value, const char *unlimited)
{
    if (value > 0)
        strv_pushf(properties, "%s=%" PRId64, name, value);
    else if (value < 0)
        strv_pushf(properties, "%s=%s", name, unlimited);
}

/* systemd stores a quota in whole percent, so it is rounded up. */
static void slice_add_quota(char ***properties, const struct rt_resources *limits)
{
    const uint64_t period_us = limits->cpu_period_us ? limits->cpu_period_us : DEFAULT_PERIOD_US;

    if (limits->cpu_quota_us < 0)
        strv_push(properties, "CPUQuota=");
    if (limits->cpu_quota_us <= 0)
        return;
    strv_pushf(properties, "CPUQuota=%" PRIu64 "%%",
               ((uint64_t)limits->cpu_quota_us * 100 + period_us - 1) / period_us);
    strv_pushf(properties, "CPUQuotaPeriodSec=%" PRIu64 "us", period_us);
}

char **rt_slice_properties(const struct rt_resources *limits, int cgroup_version)
{
    char **properties = strv_new();

    strv_push(&properties, "MemoryAccounting=yes");
    slice_add_quota(&properties, limits);
    slice_add_limit(&properties, "TasksMax", limits->pids, "infinity");
    if (cgroup_version == 1) {
        slice_add_limit(&properties, "CPUShares", (int64_t)limits->cpu_shares, "");
        slice_add_limit(&properties, "MemoryLimit", limits->memory_bytes, "infinity");
        return properties;
    }
    if (limits->cpu_shares)
        strv_pushf(&properties, "CPUWeight=%" PRIu64, rt_cgroup_weight(limits->cpu_shares, RT_CGROUP_WEIGHTS_LINEAR));
    slice_add_limit(&properties, "MemoryMax", limits->memory_bytes, "infinity");
    slice_add_limit(&properties, "MemoryHigh", limits->memory_high_bytes, "infinity");
    slice_add_limit(&properties, "MemoryMin", limits->memory_min_bytes, "0");
    slice_add_limit(&properties, "MemoryLow", limits->memory_low_bytes, "0");
    return properties;
}

static char **unit_command(const char *verb, const char *unit)
{
    return strv_copy((const char *const[]){ "systemctl", "--runtime", verb, unit, NULL });
}

char **rt_unit_limits_command(const char *unit, const struct rt_resources *limits, int cgroup_version)
{
    AUTO(strv_free) char **properties = rt_slice_properties(limits, cgroup_version);
    char **argv = unit_command("set-property", unit);

    for (char **property = properties; *property; property++)
        strv_push(&argv, *property);
    return argv;
}

/* Takes ownership of the command. */
static int run_unit_command(char **command, struct err *err)
{
    AUTO(strv_free) char **argv = command;
    AUTO(buf_done) struct buf errors = BUF_INIT(KIB);
    const char *verb = argv[2], *unit = argv[3];
    struct proc_exit exit = { .code = 0 };

    effect("slice change");
    if (proc_run(&(struct proc_spec){ .path = argv[0], .argv = (const char *const *)argv }, SYSTEMCTL_MS, NULL, &errors,
                 &exit, err) < 0)
        return err->code;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "systemctl %s %s timed out after %d s", verb, unit, SYSTEMCTL_MS / 1000);
    if (exit.code)
        return err_set(err, -EIO, "systemctl %s %s: %.*s", verb, unit, (int)strcspn(buf_str(&errors), "\n"),
                       buf_str(&errors));
    return 0;
}

/*
 * By default, systemd stops a slice and the scopes in it as soon as a shutdown begins, while the agent still terminates
 * the pods in order. "systemctl set-property" cannot change that. The second directory applies to all lower slices.
 */
static const char *const drop_in_dirs[] = { "/run/systemd/system/" PODS_SLICE ".d",
                                            "/run/systemd/system/kubepods-.slice.d" };

static int write_drop_ins(struct err *err)
{
    static const char text[] = "[Unit]\nDefaultDependencies=no\n";

    for (size_t i = 0; i < ARRAY_LEN(drop_in_dirs); i++) {
        AUTO(free) char *path = xasprintf(DROP_IN_PATH, drop_in_dirs[i]);

        if (path_presence(path, NULL) == PATH_PRESENT)
            continue;
        /* The parent must not be created, because its presence means that systemd is running. */
        if (mkdir(drop_in_dirs[i], 0755) < 0 && errno != EEXIST)
            return err_errno(err, errno, "create %s", drop_in_dirs[i]);
        if (file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, err) < 0)
            return err->code;
    }
    return 0;
}

static int remove_drop_ins(struct err *err)
{
    for (size_t i = 0; i < ARRAY_LEN(drop_in_dirs); i++) {
        AUTO(free) char *path = xasprintf(DROP_IN_PATH, drop_in_dirs[i]);

        if (path_unlink(path, err) < 0)
            return err->code;
        (void)rmdir(drop_in_dirs[i]); /* It may have files of an administrator. */
    }
    return 0;
}

int rt_unit_start(const char *unit, struct err *err)
{
    if (str_eq(unit, PODS_SLICE) || str_has_prefix(unit, "kubepods-")) {
        if (write_drop_ins(err) < 0)
            return err->code;
    }
    return run_unit_command(unit_command("start", unit), err);
}

int rt_unit_set_limits(const char *unit, const struct rt_resources *limits, int cgroup_version, struct err *err)
{
    return run_unit_command(rt_unit_limits_command(unit, limits, cgroup_version), err);
}

/* "systemctl revert" would also remove the properties, but it reloads all units. */
int rt_unit_remove(const char *unit, struct err *err)
{
    AUTO(free) char *properties_dir = xasprintf(PROPERTIES_DIR, unit);

    if (run_unit_command(unit_command("stop", unit), err) < 0)
        return err->code;
    if (path_remove_tree(properties_dir, err) < 0)
        return err->code;
    return str_eq(unit, PODS_SLICE) ? remove_drop_ins(err) : 0;
}

int rt_slice_apply(const char *path, const struct rt_resources *limits, int cgroup_version, struct err *err)
{
    if (cgroup_path_check(path, err) < 0)
        return err->code;
    AUTO(free) char *unit = rt_slice_name(path);
    return rt_unit_start(unit, err) < 0 ? err->code : rt_unit_set_limits(unit, limits, cgroup_version, err);
}

int rt_slice_remove(const char *path, struct err *err)
{
    if (cgroup_path_check(path, err) < 0)
        return err->code;
    AUTO(free) char *unit = rt_slice_name(path);
    return rt_unit_remove(unit, err);
}
