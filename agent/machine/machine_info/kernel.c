/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/kernel.h"

#include <fcntl.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "config/config.h"

#define INITIAL_PID_NS_INODE 0xeffffffcU

enum { PARAMETER_BYTES = 64 };

static bool shares_namespace_with_init(const char *kind)
{
    AUTO(free) char *own_path = xasprintf("/proc/self/ns/%s", kind), *init_path = xasprintf("/proc/1/ns/%s", kind);
    struct stat own, init;

    return stat(own_path, &own) == 0 && stat(init_path, &init) == 0 && file_is_same(&own, &init);
}

bool machine_is_own(void)
{
    struct stat pids;

    if (stat("/proc/self/ns/pid", &pids) < 0 || pids.st_ino != INITIAL_PID_NS_INODE)
        return false;
    return shares_namespace_with_init("mnt") && shares_namespace_with_init("net");
}

static int set_kernel_parameter(const char *proc_sys, const struct config_kernel_parameter *p, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", proc_sys, p->path), *wanted = xasprintf("%lld\n", (long long)p->value);
    AUTO(buf_done) struct buf actual = BUF_INIT(PARAMETER_BYTES);
    const int r = file_read_optional(AT_FDCWD, path, &actual, err);

    if (r < 0)
        return r;
    if (r == PATH_ABSENT || str_eq(buf_str(&actual), wanted))
        return 0;
    return file_write_value(AT_FDCWD, path, wanted, err);
}

int machine_set_kernel_parameters(const char *proc_sys, struct err *err)
{
    int first = 0;

    for (const struct config_kernel_parameter *p = config_kernel_parameters; p->path; p++) {
        const int r = set_kernel_parameter(proc_sys, p, first ? NULL : err);

        first = first ? first : r;
    }
    return first;
}

/* Newer kernels list only the controllers of cgroup v1 in /proc/cgroups. Its last column says "enabled". */
bool machine_memory_cgroup_is_off(const char *controllers, const char *subsystems)
{
    AUTO(strv_free) char **lines = strv_split(subsystems, '\n');

    if (*controllers)
        return !strstr(controllers, "memory");
    for (char **line = lines; *line; line++)
        if (str_has_prefix(*line, "memory\t"))
            return str_has_suffix(*line, "\t0");
    return false;
}
