/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/swap.h"

#include <unistd.h>

#include "base/buf.h"
#include "fact.h"
#include "machine_info/usage.h"

#define HEAD "Filename\tType\tSize\tUsed\tPriority\n"
#define DISK "/swapfile file 102400 1024 -2\n"

FACT(the_swap_with_the_highest_priority_is_described)
{
    static const struct {
        const char *swaps, *zswap, *text;
        bool is_fine;
    } cases[] = {
        { HEAD, "Y\n", "swap: none", true },
        { HEAD DISK, "N\n", "swap: disk, 1 of 100 MiB used: usable", true },
        { HEAD DISK, "Y\n", "swap: zswap, 1 of 100 MiB used: suitable", true },
        { HEAD DISK "/dev/zram0 partition 102400 0 100\n", "N\n", "swap: zram, 1 of 200 MiB used: suitable", true },
        { HEAD DISK "/dev/zram0 partition 102400 0 -3\n", "N\n", "swap: disk", true },
        { HEAD "/dev/zram0 partition 102400 100000 1\n", "N\n", "swap: zram, 97 of 100 MiB used: nearly full", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_TEXT;

        (void)fact_file("proc/swaps", cases[i].swaps);
        (void)fact_file("sys/module/zswap/parameters/enabled", cases[i].zswap);
        if (machine_describe_swap(fact_path("sys"), fact_path("proc"), &text) != cases[i].is_fine ||
            !str_has_prefix(buf_str(&text), cases[i].text))
            fail_msg("case %zu: %s", i, buf_str(&text));
    }
}

FACT(cgroup_v2_needs_memory_reclaim)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    (void)fact_file("sys/fs/cgroup/cgroup.controllers", "memory\n");
    assert_false(machine_describe_swap(fact_path("sys"), fact_path("proc"), &text));
    (void)fact_file("sys/fs/cgroup/memory.reclaim", "");
    assert_true(machine_describe_swap(fact_path("sys"), fact_path("proc"), &text));
}

FACT(compressed_pools_are_not_available_memory)
{
    const int64_t page = sysconf(_SC_PAGESIZE);
    struct machine_memory memory = { .capacity_bytes = 100 * page, .available_bytes = 100 * page };

    machine_memory_add_kernel(fact_path("proc"), &memory);
    assert_int_equal(memory.available_bytes, 100 * page);
    (void)fact_file("proc/vmstat", "nr_mlock 1\nnr_zspages 30\n");
    (void)fact_file(
        "proc/meminfo",
        "Zswap: 8 kB\nZswapped: 99999 kB\nPageTables: 1 kB\nSReclaimable: 7 kB\nSwapTotal: 8192 kB\nSwapFree: 4096 kB\n");
    machine_memory_add_kernel(fact_path("proc"), &memory);
    assert_int_equal(memory.available_bytes, 70 * page - 1024);
    assert_int_equal(memory.working_set_bytes, 30 * page + 1024);
    assert_int_equal((int64_t)(machine_swap_cost(fact_path("proc")) * 4096 * 1024), 30 * page);
}
