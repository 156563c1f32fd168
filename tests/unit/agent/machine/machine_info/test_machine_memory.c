/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/usage.h"

#include "fact.h"

/* The kernel holds 5000 KiB of slab, which must never count as the working set. */
#define MEMINFO                                                                                  \
    "MemTotal: 10000 kB\nMemFree: 1000 kB\nBuffers: 100 kB\nCached: 2900 kB\nSwapCached: 0 kB\n" \
    "Inactive(file): 2000 kB\nAnonPages: 1000 kB\nMapped: 10 kB\nSlab: 5000 kB\nSReclaimable: 4900 kB\n"
#define V1_STAT "cache 1\nrss 1\ninactive_file 1\ntotal_cache 3072000\ntotal_rss 512000\ntotal_inactive_file 1024000\n"
#define V2_STAT "anon 204800\nfile 3072000\nkernel 5120000\nfile_mapped 7\ninactive_anon 1\ninactive_file 1024000\n"

FACT(the_working_set_is_that_of_the_root_cgroup)
{
    static const struct {
        const char *name;
        const char *files[4][2];
        int64_t usage_kib, working_set_kib, available_kib;
    } cases[] = {
        { "v1",
          { { "proc/meminfo", MEMINFO },
            { "sys/fs/cgroup/memory/memory.stat", V1_STAT },
            { "sys/fs/cgroup/memory/memory.usage_in_bytes", "3686400\n" } },
          3600,
          2600,
          7400 },
        { "v2", { { "proc/meminfo", MEMINFO }, { "sys/fs/cgroup/memory.stat", V2_STAT } }, 3200, 2200, 7800 },
        { "v2-in-a-container",
          { { "proc/meminfo", MEMINFO },
            { "sys/fs/cgroup/memory.stat", V2_STAT },
            { "sys/fs/cgroup/memory.current", "4096000\n" } },
          4000,
          3000,
          7000 },
        { "no-statistics", { { "proc/meminfo", MEMINFO } }, 4000, 2000, 8000 },
        { "huge-pages", { { "proc/meminfo", MEMINFO "Hugetlb: 2048 kB\n" } }, 4000, 2000, 5952 },
        { "too-many-huge-pages", { { "proc/meminfo", MEMINFO "Hugetlb: 9000 kB\n" } }, 4000, 2000, 0 },
        { "no-meminfo", { { "sys/fs/cgroup/memory.stat", V2_STAT } }, -1, -1, -1 },
        { "empty-statistics", { { "proc/meminfo", MEMINFO }, { "sys/fs/cgroup/memory.stat", "" } }, -1, -1, -1 },
        { "unreadable-statistics",
          { { "proc/meminfo", MEMINFO }, { "sys/fs/cgroup/memory.stat/directory", "" } },
          -1,
          -1,
          -1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const int64_t unit = cases[i].usage_kib < 0 ? 1 : 1024;
        struct machine_memory memory;

        for (size_t k = 0; cases[i].files[k][0]; k++) {
            AUTO(free) char *name = xasprintf("%s/%s", cases[i].name, cases[i].files[k][0]);
            (void)fact_file(name, cases[i].files[k][1]);
        }
        machine_memory_measure(fact_path("%s/sys", cases[i].name), fact_path("%s/proc", cases[i].name), &memory);
        if (memory.usage_bytes != cases[i].usage_kib * unit ||
            memory.working_set_bytes != cases[i].working_set_kib * unit ||
            memory.available_bytes != cases[i].available_kib * unit)
            fail_msg("%s: usage %lld, working set %lld, available %lld", cases[i].name, (long long)memory.usage_bytes,
                     (long long)memory.working_set_bytes, (long long)memory.available_bytes);
    }
}
