/* SPDX-License-Identifier: Apache-2.0 */
/* resources.c - converts between NRI's resources, the runtime's limits and cgroup files. Pure. */
#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "base/str.h"
#include "fields.h"

#define FIELD(shape_, member) .shape = (shape_), .offset = offsetof(struct nri_resources, member)

const struct nri_field nri_resource_fields[] = {
    { 8, "MemLimit", FIELD(NRI_POINTER, memory.limit) },
    { 9, "MemReservation", FIELD(NRI_POINTER, memory.reservation) },
    { 10, "MemSwapLimit", FIELD(NRI_POINTER, memory.swap) },
    { 11, "MemKernelLimit", FIELD(NRI_POINTER, memory.kernel) },
    { 12, "MemTCPLimit", FIELD(NRI_POINTER, memory.kernel_tcp) },
    { 13, "MemSwappiness", FIELD(NRI_POINTER, memory.swappiness) },
    { 14, "MemDisableOomKiller", FIELD(NRI_POINTER, memory.disable_oom_killer) },
    { 15, "MemUseHierarchy", FIELD(NRI_POINTER, memory.use_hierarchy) },
    { 16, "CPUShares", FIELD(NRI_POINTER, cpu.shares) },
    { 17, "CPUQuota", FIELD(NRI_POINTER, cpu.quota) },
    { 18, "CPUPeriod", FIELD(NRI_POINTER, cpu.period) },
    { 19, "CPURealtimeRuntime", FIELD(NRI_POINTER, cpu.realtime_runtime) },
    { 20, "CPURealtimePeriod", FIELD(NRI_POINTER, cpu.realtime_period) },
    { 21, "CPUSetCPUs", FIELD(NRI_STRING, cpu.cpus) },
    { 22, "CPUSetMems", FIELD(NRI_STRING, cpu.mems) },
    { 23, "PidsLimit", FIELD(NRI_POINTER, pids) },
    { 24, "HugepageLimits", FIELD(NRI_KEYED_LIST, hugepage_limits),
      .element_bytes = sizeof(struct nri_hugepage_limit) },
    { 25, "BlockioClass", FIELD(NRI_POINTER, blockio_class) },
    { 26, "RdtClass", FIELD(NRI_POINTER, rdt_class) },
    { 27, "CgroupsUnified", FIELD(NRI_KEYED_LIST, unified), .element_bytes = sizeof(struct json_pair) },
    { .name = NULL },
};

static const struct nri_int *int_unless_zero(struct arena *arena, int64_t value)
{
    return value ? nri_int_new(arena, value) : NULL;
}

static int64_t int_or_zero(const struct nri_int *n)
{
    return n ? n->value : 0;
}

struct nri_resources nri_resources_from(const struct rt_resources *r, struct arena *arena)
{
    struct nri_resources to = {
        .memory.limit = int_unless_zero(arena, r->memory_bytes),
        .cpu = { .shares = int_unless_zero(arena, (int64_t)r->cpu_shares),
                 .quota = int_unless_zero(arena, r->cpu_quota_us),
                 .period = int_unless_zero(arena, (int64_t)r->cpu_period_us),
                 .cpus = arena_strdup(arena, r->cpuset_cpus),
                 .mems = arena_strdup(arena, r->cpuset_mems) },
        .pids = int_unless_zero(arena, r->pids),
    };

    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        const int64_t bytes = r->hugepages.bytes[i];
        const struct nri_hugepage_limit limit = { rt_hugepage_names[i].kernel, bytes > 0 ? (uint64_t)bytes : 0 };

        if (bytes)
            NRI_APPEND(arena, to.hugepage_limits, &limit, 1);
    }
    return to;
}

void nri_resources_overlay(struct nri_resources *r, const struct nri_resources *by, struct arena *arena)
{
    struct nri_resources set = *by;
    const struct nri_int **const unset_if_zero[] = { &set.memory.limit,        &set.memory.swap,
                                                     &set.cpu.shares,          &set.cpu.quota,
                                                     &set.cpu.period,          &set.cpu.realtime_runtime,
                                                     &set.cpu.realtime_period, &set.pids };

    for (size_t i = 0; i < ARRAY_LEN(unset_if_zero); i++)
        if (int_or_zero(*unset_if_zero[i]) == 0)
            *unset_if_zero[i] = NULL;
    if (set.memory.limit && set.memory.limit->value != int_or_zero(r->memory.limit))
        r->memory.swap = NULL; /* It includes the old memory limit. */
    for (const struct nri_field *f = nri_resource_fields; f->name; f++)
        nri_field_apply(f, &set, (char *)r + f->offset, false, arena);
}

void nri_resources_unset_changed(struct nri_resources *r, const struct rt_resources *before,
                                 const struct rt_resources *request, struct arena *arena)
{
    struct rt_resources after = *before;

    rt_resources_change(&after, request);
    if (after.memory_bytes != before->memory_bytes) {
        r->memory.limit = r->memory.swap = NULL;
        json_map_set(&r->unified, "memory.max", NULL, arena);
    }
    if (after.cpu_shares != before->cpu_shares) {
        r->cpu.shares = NULL;
        json_map_set(&r->unified, "cpu.weight", NULL, arena);
    }
    if (after.cpu_quota_us != before->cpu_quota_us && (after.cpu_quota_us > 0 || before->cpu_quota_us > 0)) {
        r->cpu.quota = r->cpu.period = NULL;
        json_map_set(&r->unified, "cpu.max", NULL, arena);
    }
    if (!str_eq(after.cpuset_cpus, before->cpuset_cpus))
        r->cpu.cpus = NULL;
    if (!str_eq(after.cpuset_mems, before->cpuset_mems))
        r->cpu.mems = NULL;
}

bool nri_resources_are_set(const struct nri_resources *r)
{
    const struct nri_field *f = nri_resource_fields;

    while (f->name && !nri_field_is_set(f, r))
        f++;
    return f->name != NULL;
}

static size_t find_hugepage_size(const char *name)
{
    size_t size = 0;

    while (size < RT_HUGEPAGE_NR && !str_eq(rt_hugepage_names[size].kernel, name))
        size++;
    return size;
}

void nri_resources_to_limits(const struct nri_resources *r, struct rt_resources *to)
{
    struct rt_resources set = {
        .memory_bytes = int_or_zero(r->memory.limit),
        .cpu_shares = (uint64_t)int_or_zero(r->cpu.shares),
        .cpu_quota_us = int_or_zero(r->cpu.quota),
        .cpu_period_us = (uint64_t)int_or_zero(r->cpu.period),
        .cpuset_cpus = str_or(r->cpu.cpus, NULL),
        .cpuset_mems = str_or(r->cpu.mems, NULL),
        .pids = int_or_zero(r->pids),
    };

    for (size_t i = 0; i < r->hugepage_limits.len; i++) {
        const uint64_t bytes = r->hugepage_limits.items[i].limit;
        const size_t size = find_hugepage_size(r->hugepage_limits.items[i].page_size);

        if (size >= RT_HUGEPAGE_NR)
            continue;
        if (bytes == 0)
            set.hugepages.bytes[size] = RT_HUGEPAGES_NONE;
        else
            set.hugepages.bytes[size] = bytes > INT64_MAX ? INT64_MAX : (int64_t)bytes;
    }
    rt_resources_change(to, &set);
}

static int check_named_resources(const struct nri_resources *r, int cgroup_version, struct err *err)
{
    if (r->blockio_class && r->blockio_class->value[0])
        return err_set(err, -ENOTSUP, "BlockioClass is not supported");
    if (r->rdt_class && r->rdt_class->value[0])
        return err_set(err, -ENOTSUP, "RdtClass is not supported");
    if (r->unified.len && cgroup_version != 2)
        return err_set(err, -ENOTSUP, "CgroupsUnified %s needs cgroup v2", r->unified.items[0].key);
    for (size_t i = 0; i < r->unified.len; i++)
        if (strchr(r->unified.items[i].key, '/'))
            return err_set(err, -EINVAL, "CgroupsUnified %s is not a file name", r->unified.items[i].key);
    for (size_t i = 0; i < r->hugepage_limits.len; i++)
        if (find_hugepage_size(r->hugepage_limits.items[i].page_size) == RT_HUGEPAGE_NR)
            return err_set(err, -EINVAL, "HugepageLimits %s is not a page size", r->hugepage_limits.items[i].page_size);
    return 0;
}

int nri_resources_to_files(const struct nri_resources *r, int cgroup_version, int64_t memory_bytes, struct arena *arena,
                           struct json_map *ret, struct err *err)
{
    const bool is_v2 = cgroup_version == 2;
    const int64_t total = int_or_zero(r->memory.swap);
    struct json_map files = { .len = 0 };

    if (check_named_resources(r, cgroup_version, err) < 0)
        return err->code;
    if (total > 0 && (memory_bytes <= 0 || total < memory_bytes))
        return err_set(err, -EINVAL, "MemSwapLimit includes the memory limit, so it must not be less");
    const struct nri_int swap = { is_v2 && total > 0 ? total - memory_bytes : total };
    const struct nri_int *oom_control = r->memory.disable_oom_killer, *use_hierarchy = r->memory.use_hierarchy;
    /* cgroup v2 has neither file, but always behaves as these values ask. */
    if (is_v2 && !int_or_zero(oom_control))
        oom_control = NULL;
    if (is_v2 && int_or_zero(use_hierarchy))
        use_hierarchy = NULL;
    const struct {
        const struct nri_int *value;
        const char *v1, *v2;
    } rows[] = {
        { r->memory.reservation, "memory.soft_limit_in_bytes", "memory.low" },
        { total ? &swap : NULL, "memory.memsw.limit_in_bytes", "memory.swap.max" },
        { r->memory.kernel, "memory.kmem.limit_in_bytes", NULL },
        { r->memory.kernel_tcp, "memory.kmem.tcp.limit_in_bytes", NULL },
        { r->memory.swappiness, "memory.swappiness", NULL },
        { oom_control, "memory.oom_control", NULL },
        { use_hierarchy, "memory.use_hierarchy", NULL },
        { r->cpu.realtime_period, "cpu.rt_period_us", NULL },
        { r->cpu.realtime_runtime, "cpu.rt_runtime_us", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (!rows[i].value)
            continue;
        const int64_t value = rows[i].value->value;
        const char *text = is_v2 && value < 0 ? "max" : arena_printf(arena, "%" PRId64, value);
        const struct json_pair file = { is_v2 ? rows[i].v2 : rows[i].v1, text };

        if (!file.key)
            return err_set(err, -ENOTSUP, "%s needs cgroup v1", rows[i].v1);
        NRI_APPEND(arena, files, &file, 1);
    }
    NRI_APPEND(arena, files, r->unified.items, r->unified.len);
    *ret = files;
    return 0;
}
