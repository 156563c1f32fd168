/* SPDX-License-Identifier: Apache-2.0 */
#include "units.h"

#include <errno.h>
#include <string.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "cgroups/cgroups.h"

int units_are_used(const struct config *config, struct err *err)
{
    const int r = str_eq(config->cgroup_driver, "systemd") ? path_presence("/run/systemd/system", err) : PATH_ABSENT;

    return r < 0 ? r : r == PATH_PRESENT;
}

char *unit_of_root(const char *root)
{
    if (!rt_slice_is_name(root))
        return NULL;
    AUTO(free) char *pods = rt_cgroup_name_below(root, RT_CGROUP_PODS);
    return xstrdup(strrchr(pods, '/') + 1);
}

static bool has_idle_kubelet_slices(const char *root)
{
    AUTO(free) char *burstable = rt_cgroup_name_below(root, RT_CGROUP_PODS "/burstable");
    AUTO(free) char *unit_file = xasprintf("/run/systemd/transient%s", strrchr(burstable, '/'));
    AUTO(rt_cgroups_free) struct rt_cgroups *tree = NULL;
    struct err err = ERR_INIT;

    if (path_presence(unit_file, NULL) != PATH_PRESENT)
        return false;
    if (rt_cgroups_open(&(struct rt_cgroups_config){ .prefix = root }, &tree, &err) < 0)
        return false;
    return rt_cgroup_is_populated(tree, RT_CGROUP_PODS) == 0;
}

int unit_start_for_root(const char *root, struct err *err)
{
    AUTO(free) char *unit = unit_of_root(root);

    if (!unit)
        return 0;
    /* A kubelet leaves each pod's slice as a unit. At a reload, systemd would disable the controllers in it. */
    if (has_idle_kubelet_slices(root)) {
        if (rt_unit_remove(unit, err) < 0)
            return err->code;
    }
    return rt_unit_start(unit, err);
}

/* Stopping a slice stops all units in it, so the unit stays if another program still has cgroups there. */
int unit_remove_for_root(const char *root, struct err *err)
{
    AUTO(free) char *unit = unit_of_root(root);
    AUTO(rt_cgroups_free) struct rt_cgroups *tree = NULL;

    if (!unit)
        return 0;
    if (rt_cgroups_open(&(struct rt_cgroups_config){ .prefix = root }, &tree, err) < 0)
        return err->code;
    if (rt_cgroup_remove_unused(tree, RT_CGROUP_PODS, 0, err) < 0)
        return err->code;
    return rt_cgroup_check(tree, RT_CGROUP_PODS, NULL) == -ENOENT ? rt_unit_remove(unit, err) : 0;
}

/* ---- the cgroups of system daemons ---- */

static bool is_unit_name(const char *name)
{
    return rt_slice_is_name(name) || str_has_suffix(name, ".service") || str_has_suffix(name, ".scope");
}

/* A kubelet reads the last level as a slice, so "/system" is system.slice. Without that slice, the path is literal. */
static char *find_reserved_unit(const struct rt_cgroups *all, const char *path)
{
    const char *last = strrchr(path, '/') + 1;
    AUTO(free) char *slice = xasprintf("%s%s", last, rt_slice_is_name(last) ? "" : ".slice");
    AUTO(free) char *cgroup = rt_cgroup_name_below(slice, "");

    return *cgroup && rt_cgroup_check(all, cgroup, NULL) == 0 ? TAKE_PTR(cgroup) : xstrdup(path);
}

int node_cgroups_limit_reserved(const struct config *config, const char *cgroup, const struct rt_resources *limits,
                                struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    AUTO(free) char *absolute = xasprintf("/%s", cgroup), *given = path_clean(absolute);
    const int has_units = units_are_used(config, err);

    if (has_units < 0)
        return err->code;
    if (rt_cgroups_open(&(struct rt_cgroups_config){ .prefix = NULL }, &all, err) < 0)
        return err->code;
    if (!has_units)
        return rt_cgroup_update(all, given, limits, err);
    AUTO(free) char *path = find_reserved_unit(all, given);
    const char *name = strrchr(path, '/') + 1;
    if (rt_cgroup_check(all, path, err) < 0)
        return err->code;
    if (is_unit_name(name)) {
        if (rt_unit_set_limits(name, limits, rt_cgroups_version(all), err) < 0)
            return err->code;
    }
    /* systemd has no property for huge pages, and does not report a limit that the kernel has refused. */
    return rt_cgroup_update(all, path, limits, err);
}
