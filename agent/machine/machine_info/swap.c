/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/swap.h"

#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "machine_info/usage.h"
#include "machine_private.h"

enum { SWAP_FULL_PERCENT = 90 };

/* zram always uses the allocator zsmalloc, and zswap does on newer kernels. */
static int64_t swap_pool_bytes(const char *proc, struct buf *ret_meminfo)
{
    AUTO(buf_done) struct buf vmstat = BUF_INIT(TEXT_BYTES);

    (void)machine_read_below(proc, "vmstat", &vmstat, NULL);
    (void)machine_read_below(proc, "meminfo", ret_meminfo, NULL);
    const int64_t zsmalloc = vmstat_number(buf_str(&vmstat), "nr_zspages") * sysconf(_SC_PAGESIZE);
    const int64_t zswap = meminfo_bytes(buf_str(ret_meminfo), "Zswap"), bytes = MAX(zsmalloc, zswap);

    return MAX(bytes, 0);
}

void machine_memory_add_kernel(const char *proc, struct machine_memory *memory)
{
    static const char *const unreclaimable[] = { "PageTables", "KernelStack", "SUnreclaim", "Percpu" };
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);
    int64_t bytes = swap_pool_bytes(proc, &meminfo);

    if (memory->capacity_bytes < 0)
        return;
    for (size_t i = 0; i < ARRAY_LEN(unreclaimable); i++) {
        const int64_t part = meminfo_bytes(buf_str(&meminfo), unreclaimable[i]);

        bytes += MAX(part, 0);
    }
    memory->usage_bytes += bytes;
    memory->working_set_bytes += bytes;
    memory->available_bytes = MAX(memory->available_bytes - bytes, 0);
}

double machine_swap_cost(const char *proc)
{
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);
    const int64_t pool = swap_pool_bytes(proc, &meminfo);
    const int64_t used = meminfo_bytes(buf_str(&meminfo), "SwapTotal") - meminfo_bytes(buf_str(&meminfo), "SwapFree");

    return used > 0 ? (double)MIN(pool, used) / (double)used : 0;
}

int64_t machine_swap_free_bytes(const char *proc)
{
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);

    (void)machine_read_below(proc, "meminfo", &meminfo, NULL);
    const int64_t bytes = meminfo_bytes(buf_str(&meminfo), "SwapFree");
    return MAX(bytes, 0);
}

struct swap_areas {
    long long size_kib, used_kib;
    bool zram_is_first;
};

static struct swap_areas swap_parse_areas(const char *text)
{
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    struct swap_areas areas = { .size_kib = 0 };
    long long size_kib, used_kib, priority, highest = LLONG_MIN;

    for (char **line = lines; *line; line++) {
        if (sscanf(*line, "%*s %*s %lld %lld %lld", &size_kib, &used_kib, &priority) != 3)
            continue;
        areas.size_kib += size_kib;
        areas.used_kib += used_kib;
        if (priority > highest) {
            highest = priority;
            areas.zram_is_first = strstr(*line, "/zram") != NULL;
        }
    }
    return areas;
}

static bool kernel_lacks_reclaim(const char *sys)
{
    AUTO(free) char *v2 = xasprintf("%s/fs/cgroup/cgroup.controllers", sys);
    AUTO(free) char *reclaim = xasprintf("%s/fs/cgroup/memory.reclaim", sys);

    return path_presence(v2, NULL) == PATH_PRESENT && path_presence(reclaim, NULL) == PATH_ABSENT;
}

bool machine_describe_swap(const char *sys, const char *proc, struct buf *out)
{
    AUTO(buf_done) struct buf swaps = BUF_INIT(TEXT_BYTES);
    AUTO(buf_done) struct buf zswap = BUF_INIT(TEXT_BYTES);
    struct err err = ERR_INIT;

    if (kernel_lacks_reclaim(sys)) {
        buf_puts(out, "swap: the kernel has no memory.reclaim, so sleeping pods keep their memory\n"
                      "    → use Linux 5.19 or newer\n");
        return false;
    }
    int r = machine_read_below(proc, "swaps", &swaps, &err);
    if (r >= 0)
        r = machine_read_below(sys, "module/zswap/parameters/enabled", &zswap, &err);
    if (r < 0) {
        buf_printf(out, "swap: %s\n", err.msg);
        return false;
    }
    const struct swap_areas areas = swap_parse_areas(buf_str(&swaps));
    const char *compression = NULL;
    if (areas.zram_is_first)
        compression = "zram";
    else if (buf_str(&zswap)[0] == 'Y')
        compression = "zswap";
    const bool is_full = areas.used_kib * 100 >= areas.size_kib * SWAP_FULL_PERCENT;

    if (!areas.size_kib) {
        buf_puts(out, "swap: none, so sleeping pods save only CPU time and page cache\n    → set up zram\n");
        return true;
    }
    const char *advice = "usable for sleeping pods, but they wake faster from zram";
    if (is_full)
        advice = "nearly full, so pods will keep their memory while they sleep\n    → add swap";
    else if (compression)
        advice = "suitable for sleeping pods";
    buf_printf(out, "swap: %s, %lld of %lld MiB used: %s\n", str_or(compression, "disk"), areas.used_kib / 1024,
               areas.size_kib / 1024, advice);
    return !is_full;
}
