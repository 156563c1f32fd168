/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory.c - measures the machine's memory as the kubelet does, by the statistics of the root memory cgroup.
 *
 * Those statistics leave out the kernel's own memory, much of which is a cache that the kernel frees on demand.
 */
#include <fcntl.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/presence.h"
#include "base/str.h"
#include "machine_private.h"

enum { FILE_BYTES = 64 * KIB };

struct memory_counters {
    int64_t usage, anon, file, mapped, inactive_file;
};

/* Cgroup v1 comes first, because it has the memory controller on a machine with both versions. */
static const struct cgroup_layout {
    const char *stat, *usage;
    const char *anon, *file, *mapped, *inactive_file;
} layouts[] = {
    { "fs/cgroup/memory/memory.stat", "fs/cgroup/memory/memory.usage_in_bytes", "total_rss", "total_cache",
      "total_mapped_file", "total_inactive_file" },
    { "fs/cgroup/memory.stat", "fs/cgroup/memory.current", "anon", "file", "file_mapped", "inactive_file" },
};

int machine_read_below(const char *directory, const char *name, struct buf *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", directory, name);

    return file_read_optional(AT_FDCWD, path, ret, err);
}

/* Returns PATH_ABSENT if the machine does not have this layout. */
static int counters_from_cgroup(const char *sys, const struct cgroup_layout *layout, struct memory_counters *ret)
{
    AUTO(buf_done) struct buf stat = BUF_INIT(FILE_BYTES);
    AUTO(buf_done) struct buf usage = BUF_INIT(FILE_BYTES);
    int r = machine_read_below(sys, layout->stat, &stat, NULL);

    if (r != PATH_PRESENT)
        return r;
    *ret = (struct memory_counters){
        .anon = vmstat_number(buf_str(&stat), layout->anon),
        .file = vmstat_number(buf_str(&stat), layout->file),
        .mapped = vmstat_number(buf_str(&stat), layout->mapped),
        .inactive_file = vmstat_number(buf_str(&stat), layout->inactive_file),
    };
    /* The root of cgroup v2 has no usage file, unless it is the root of a container's cgroup namespace. */
    r = machine_read_below(sys, layout->usage, &usage, NULL);
    ret->usage = r == PATH_ABSENT ? ret->anon + ret->file : facts_number(buf_str(&usage));
    return r < 0 ? r : PATH_PRESENT;
}

/* /proc/meminfo has the same counters. It serves kernels whose root cgroup has no statistics. */
static struct memory_counters counters_from_meminfo(const char *meminfo)
{
    struct memory_counters c = {
        .anon = meminfo_bytes(meminfo, "AnonPages"),
        .file = meminfo_bytes(meminfo, "Cached") + meminfo_bytes(meminfo, "Buffers"),
        .mapped = meminfo_bytes(meminfo, "Mapped"),
        .inactive_file = meminfo_bytes(meminfo, "Inactive(file)"),
    };

    c.usage = c.anon + c.file;
    return c;
}

static int64_t at_least_zero(int64_t value)
{
    return value > 0 ? value : 0;
}

void machine_memory_measure(const char *sys, const char *proc, struct machine_memory *ret)
{
    AUTO(buf_done) struct buf meminfo = BUF_INIT(FILE_BYTES);
    struct memory_counters c = { .usage = -1 };
    int r = PATH_ABSENT;

    *ret = (struct machine_memory){ -1, -1, -1, -1, -1, -1, -1 };
    if (machine_read_below(proc, "meminfo", &meminfo, NULL) != PATH_PRESENT)
        return;
    for (size_t i = 0; r == PATH_ABSENT && i < ARRAY_LEN(layouts); i++)
        r = counters_from_cgroup(sys, &layouts[i], &c);
    if (r == PATH_ABSENT)
        c = counters_from_meminfo(buf_str(&meminfo));
    const int64_t capacity = meminfo_bytes(buf_str(&meminfo), "MemTotal");
    if (r < 0 || capacity < 0 || c.usage < 0 || c.anon < 0 || c.file < 0 || c.inactive_file < 0)
        return;
    const int64_t working_set = at_least_zero(c.usage - c.inactive_file);
    const int64_t huge_pages = at_least_zero(meminfo_bytes(buf_str(&meminfo), "Hugetlb"));
    *ret = (struct machine_memory){
        .capacity_bytes = capacity,
        .usage_bytes = c.usage,
        .working_set_bytes = working_set,
        .available_bytes = at_least_zero(capacity - working_set - huge_pages),
        .rss_bytes = c.anon,
        .cache_bytes = c.file,
        .mapped_bytes = c.mapped,
    };
}
