/* SPDX-License-Identifier: Apache-2.0 */
/* The cgroups of pods that are in systemd slices or in virtual machines. The hierarchy is made of plain files. */
#include <fcntl.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/str.h"
#include "cgroup/slice.h"
#include "fact.h"
#include "sandbox/usage.h"

static void write_file(const char *name, const char *text)
{
    assert_int_equal(path_mkdirs_parent(fact_path("%s", name), 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("%s", name), text, strlen(text), 0644, 0, NULL), 0);
}

static struct rt_cgroups *open_hierarchy(void)
{
    AUTO(free) char *line = xasprintf("cgroup2 %s/fs cgroup2 rw 0 0\n", fact_folder());
    struct rt_cgroups *cgroups = NULL;

    write_file("mounts", line);
    write_file("fs/cgroup.controllers", "cpu memory\n");
    write_file("fs/prefix/kubepods/memory.current", "1000\n");
    write_file("fs/kubepods.slice/memory.current", "200\n");
    write_file("fs/kubepods.slice/c.scope/memory.current", "30\n");
    const struct rt_cgroups_config config = { .mounts_path = fact_path("mounts"), .prefix = "/prefix" };
    assert_int_equal(rt_cgroups_open(&config, &cgroups, NULL), 0);
    return cgroups;
}

FACT(the_usage_of_all_pods_includes_the_slice)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *cgroups = open_hierarchy();
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    assert_int_equal(rt_usage_parent(cgroups, false, "/kubepods", arena, false).used.memory_working_set_bytes, 1000);
    assert_int_equal(rt_usage_parent(cgroups, true, "/kubepods", arena, false).used.memory_working_set_bytes, 1200);
}

FACT(reported_figures_are_used_only_without_a_cgroup)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *cgroups = open_hierarchy();
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct rt_usage_container containers[] = {
        { .group.path = "/kubepods.slice/c.scope", .reported.memory_usage_bytes = 4, .reported_wall_ns = 1 },
        { .group.path = "/kubepods.slice/virtual", .reported.memory_usage_bytes = 4, .reported_wall_ns = 1 },
        { .group.path = "/kubepods.slice/unreported" },
    };
    struct rt_usage_pod pod = { .cgroup_is_absolute = true, .containers = containers, .containers_len = 3 };

    rt_usage_measure(&(struct rt_usage){ .arena = arena, .cgroups = cgroups, .pods = &pod, .len = 1 },
                     RT_USAGE_CONTAINERS);
    assert_int_equal(containers[0].group.used.memory_usage_bytes, 30);
    assert_int_equal(containers[1].group.used.memory_usage_bytes, 4);
    assert_false(containers[2].group.known);
}

FACT(slices_have_the_names_of_the_kubelet)
{
    AUTO(free) char *cgroup = rt_slice_cgroup("/kubepods/burstable/pod1-2");

    assert_string_equal(cgroup, "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1_2.slice");
}

FACT(limits_become_unit_properties)
{
    static const struct {
        struct rt_resources limits;
        int version;
        const char *property;
    } cases[] = {
        { { .cpu_quota_us = 1500 }, 2, "CPUQuota=2%" },
        { { .cpu_quota_us = 100000, .cpu_period_us = 50000 }, 2, "CPUQuota=200%" },
        { { .cpu_quota_us = -1 }, 2, "CPUQuota=" },
        { { .cpu_shares = 1024 }, 2, "CPUWeight=39" },
        { { .cpu_shares = 1024 }, 1, "CPUShares=1024" },
        { { .memory_bytes = 4096 }, 1, "MemoryLimit=4096" },
        { { .memory_bytes = -1 }, 2, "MemoryMax=infinity" },
        { { .memory_min_bytes = -1 }, 2, "MemoryMin=0" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **properties = rt_slice_properties(&cases[i].limits, cases[i].version);

        if (!strv_has(properties, cases[i].property))
            fail_msg("%s is missing", cases[i].property);
    }
}
