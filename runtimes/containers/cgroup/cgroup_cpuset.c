/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup_cpuset.c - confines a container's cgroup to some CPUs and NUMA nodes. */
#include <errno.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/str.h"
#include "cgroup_internal.h"

char *rt_cgroup_cpuset_dir(const struct rt_cgroups *c, const char *path)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_CPUSET);

    return h ? cgroup_path_in(c, h, path, NULL) : NULL;
}

static int write_cpuset_file(const struct cgroup_hierarchy *h, const char *cgroup, const char *file, const char *value,
                             struct err *err)
{
    if (!value)
        return 0;
    effect("cgroup cpuset");
    const int r = h->access->write(h, cgroup, file, value);
    return r < 0 ? err_errno(err, -r, "set %s of cgroup %s to %s", file, cgroup, value) : 0;
}

/* A Wasm container that was started without a cpuset has not joined the v1 cpuset hierarchy. */
static int move_into_cpuset(const struct rt_cgroups *c, const struct cgroup_hierarchy *h, const char *cgroup,
                            struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    int r = cgroup_files_access.read(h, cgroup, "cgroup.procs", &text);

    if (r == -E2BIG || text.len > 0)
        return 0;
    if (r == 0)
        r = cgroup_files_access.read(cgroup_hierarchy_of(c, CGROUP_CPU), cgroup, "cgroup.procs", &text);
    AUTO(strv_free) char **pids = strv_split(buf_str(&text), '\n');
    for (char **pid = pids; (r == 0 || r == -ESRCH) && !str_empty(*pid); pid++)
        r = h->access->write(h, cgroup, "cgroup.procs", *pid);
    return r < 0 && r != -ESRCH ? err_errno(err, -r, "move the processes of cgroup %s into its cpuset", cgroup) : 0;
}

int cgroup_cpuset_write(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                        struct err *err)
{
    if (!limits->cpuset_cpus && !limits->cpuset_mems)
        return 0;
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_CPUSET);
    const bool is_v1 = c->version->number == 1;
    AUTO(free) char *cgroup = rt_cgroup_name(c, path);

    if (!h)
        return err_set(err, -ENOTSUP, "cannot pin cgroup %s: the cpuset controller is not mounted", path);
    int r = is_v1 ? cgroup_create_in_hierarchy(h, cgroup, err) : 0;
    if (r == 0)
        r = write_cpuset_file(h, cgroup, "cpuset.cpus", limits->cpuset_cpus, err);
    if (r == 0)
        r = write_cpuset_file(h, cgroup, "cpuset.mems", limits->cpuset_mems, err);
    return r == 0 && is_v1 ? move_into_cpuset(c, h, cgroup, err) : r;
}
