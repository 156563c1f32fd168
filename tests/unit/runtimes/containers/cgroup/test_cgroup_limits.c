/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup_internal.h"
#include "fact.h"

FACT(shares_become_weight)
{
    static const struct {
        uint64_t shares, weight;
    } cases[] = {
        { 0, 1 },           { 1, 1 },
        { 2, 1 },           { 28, 1 },
        { 29, 2 },          { 102, 4 },
        { 512, 20 },        { 1024, 39 },
        { 2048, 79 },       { 4096, 157 },
        { 262143, 9999 },   { 262144, 10000 },
        { 1000000, 10000 }, { UINT64_MAX, 10000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(rt_cgroup_weight(cases[i].shares, RT_CGROUP_WEIGHTS_LINEAR), cases[i].weight);
}

FACT(containers_of_newer_runtimes_weigh_by_a_curve)
{
    static const struct {
        uint64_t shares, weight;
    } cases[] = {
        { 0, 1 },          { 2, 1 },          { 3, 2 },           { 10, 4 },     { 102, 17 },
        { 204, 29 },       { 512, 59 },       { 1024, 100 },      { 2048, 174 }, { 4096, 303 },
        { 262143, 10000 }, { 262144, 10000 }, { 1000000, 10000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(rt_cgroup_weight(cases[i].shares, RT_CGROUP_WEIGHTS_CURVED), cases[i].weight);
}

#define ONE(quantity, kernel) 1,
static const struct {
    const char *name;
    struct rt_resources limits;
    const char *v1, *v2;
} cases[] = {
    { "nothing set", GROUP(.cpu_shares = 0), "", "" },
    { "a guaranteed pod",
      GROUP(.cpu_shares = 1024, .cpu_quota_us = 100000, .cpu_period_us = 100000, .memory_bytes = 134217728,
            .pids = 100),
      "cpu.shares=1024 cpu.cfs_period_us=100000 cpu.cfs_quota_us=100000 "
      "memory.limit_in_bytes=134217728 pids.max=100 ",
      "cpu.weight=39 cpu.max=100000 100000 memory.max=134217728 pids.max=100 " },
    { "limits taken back", GROUP(.cpu_quota_us = -1, .memory_bytes = -1, .pids = -1),
      "cpu.cfs_quota_us=-1 memory.limit_in_bytes=-1 pids.max=max ", "cpu.max=max 100000 memory.max=max pids.max=max " },
    { "huge pages", GROUP(.hugepages.bytes = { [RT_HUGEPAGE_64KB] = 65536, [RT_HUGEPAGE_1GB] = RT_HUGEPAGES_NONE }),
      "hugetlb.64KB.limit_in_bytes=65536 hugetlb.64KB.rsvd.limit_in_bytes=65536 "
      "hugetlb.1GB.limit_in_bytes=0 hugetlb.1GB.rsvd.limit_in_bytes=0 ",
      "hugetlb.64KB.max=65536 hugetlb.64KB.rsvd.max=65536 hugetlb.1GB.max=0 hugetlb.1GB.rsvd.max=0 " },
    { "memory QoS", GROUP(.memory_high_bytes = 3, .memory_min_bytes = 2, .memory_low_bytes = 1), "",
      "memory.high=3 memory.min=2 memory.low=1 " },
    { "memory QoS removed", GROUP(.memory_high_bytes = -1, .memory_min_bytes = -1, .memory_low_bytes = -1), "",
      "memory.high=max memory.min=0 memory.low=0 " },
    { "every value",
      GROUP(.cpu_shares = 2, .cpu_quota_us = -1, .memory_bytes = 1, .memory_high_bytes = 1, .memory_min_bytes = 1,
            .memory_low_bytes = 1, .hugepages.bytes = { RT_HUGEPAGE_SIZES(ONE) }, .pids = 1),
      NULL, NULL },
    { "best effort", GROUP(.cpu_shares = 2), "cpu.shares=2 ", "cpu.weight=1 " },
    { "a period alone is no limit", GROUP(.cpu_period_us = 50000), "cpu.cfs_period_us=50000 ", "" },
    { "largest numbers",
      GROUP(.cpu_quota_us = INT64_MAX, .cpu_period_us = UINT64_MAX, .memory_bytes = INT64_MAX, .pids = INT64_MAX), NULL,
      NULL },
};

static char *text_of(const struct cgroup_setting *settings, size_t len)
{
    struct buf b = BUF_INIT(4096);
    buf_puts(&b, "");
    for (size_t i = 0; i < len; i++)
        buf_printf(&b, "%s=%s ", settings[i].file, settings[i].value);
    return buf_take(&b);
}

FACT(limits_become_files_and_values)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct cgroup_setting settings[CGROUP_SETTINGS_MAX];
        print_message("    %s\n", cases[i].name);
        AUTO(free) char *v1 = text_of(settings, cgroup_limits_v1(&cases[i].limits, RT_CGROUP_WEIGHTS_LINEAR, settings));
        AUTO(free) char *v2 = text_of(settings, cgroup_limits_v2(&cases[i].limits, RT_CGROUP_WEIGHTS_LINEAR, settings));
        if (!cases[i].v1)
            continue;
        assert_string_equal(v1, cases[i].v1);
        assert_string_equal(v2, cases[i].v2);
    }
}
