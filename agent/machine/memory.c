/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory.c - measures the machine's memory as the kubelet does, by the statistics of the root memory cgroup.
 *
 * Those statistics leave out the kernel's own memory, much of which is a cache that the kernel frees on demand.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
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

static int read_file_below(const char *directory, const char *name, struct buf *ret)
{
    AUTO(free) char *path = xasprintf("%s/%s", directory, name);

    return file_read(AT_FDCWD, path, ret, NULL);
}

static int counters_from_cgroup(const char *sys, const struct cgroup_layout *layout, struct memory_counters *ret)
{
    AUTO(buf_done) struct buf stat = BUF_INIT(FILE_BYTES);
    AUTO(buf_done) struct buf usage = BUF_INIT(FILE_BYTES);
    int r = read_file_below(sys, layout->stat, &stat);

    if (r < 0)
        return r;
    *ret = (struct memory_counters){
        .anon = vmstat_number(buf_str(&stat), layout->anon),
        .file = vmstat_number(buf_str(&stat), layout->file),
        .mapped = vmstat_number(buf_str(&stat), layout->mapped),
        .inactive_file = vmstat_number(buf_str(&stat), layout->inactive_file),
    };
    /* The root of cgroup v2 has no usage file, unless it is the root of a container's cgroup namespace. */
    r = read_file_below(sys, layout->usage, &usage);
    ret->usage = r == -ENOENT ? ret->anon + ret->file : facts_number(buf_str(&usage));
    return r == -ENOENT ? 0 : r;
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
    int r = -ENOENT;

    *ret = (struct machine_memory){ -1, -1, -1, -1, -1, -1, -1 };
    if (read_file_below(proc, "meminfo", &meminfo) < 0)
        return;
    for (size_t i = 0; r == -ENOENT && i < ARRAY_LEN(layouts); i++)
        r = counters_from_cgroup(sys, &layouts[i], &c);
    if (r == -ENOENT)
        c = counters_from_meminfo(buf_str(&meminfo));
    const int64_t capacity = meminfo_bytes(buf_str(&meminfo), "MemTotal");
    if ((r < 0 && r != -ENOENT) || capacity < 0 || c.usage < 0 || c.anon < 0 || c.file < 0 || c.inactive_file < 0)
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
