/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_private.h"

#include "fact.h"

FACT(limits_and_cpu_time_come_from_either_cgroup_version)
{
    static const struct {
        const char *files[6][2];
        int64_t cpu_milli, memory_bytes, cpu_ns;
    } cases[] = {
        { { { "memory.max", "4096\n" }, { "cpu.max", "150000 100000\n" }, { "cpu.stat", "usage_usec 7\n" } },
          1500,
          4096,
          7000 },
        { { { "memory.max", "max\n" }, { "cpu.max", "max 100000\n" } }, 0, 0, -1 },
        { { { "memory/memory.limit_in_bytes", "8192\n" },
            { "cpu/cpu.cfs_quota_us", "5000\n" },
            { "cpu/cpu.cfs_period_us", "50000\n" },
            { "cpuacct/cpuacct.usage", "9\n" },
            { "cpuacct/cpuacct.usage_user", "2\n" } },
          100,
          8192,
          9 },
        { { { "memory/memory.limit_in_bytes", "9223372036854771712\n" },
            { "cpu/cpu.cfs_quota_us", "-1\n" },
            { "cpu/cpu.cfs_period_us", "100000\n" } },
          0,
          0,
          -1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct container_limits limits;
        struct machine_used used;
        struct err err = ERR_INIT;

        for (size_t k = 0; cases[i].files[k][0]; k++) {
            AUTO(free) char *name = xasprintf("%zu/fs/cgroup/%s", i, cases[i].files[k][0]);
            (void)fact_file(name, cases[i].files[k][1]);
        }
        assert_int_equal(machine_container_limits(fact_path("%zu", i), &limits, &err), 0);
        assert_int_equal(limits.cpu_milli, cases[i].cpu_milli);
        assert_int_equal(limits.memory_bytes, cases[i].memory_bytes);
        machine_container_cpu(fact_path("%zu", i), &used);
        assert_int_equal(used.cpu_ns, cases[i].cpu_ns);
    }
}

FACT(the_capacity_is_the_smaller_of_the_limit_and_the_machine)
{
    static const struct {
        struct container_limits limits;
        int64_t cpus, cpu_limit_milli, memory_bytes, available_bytes;
    } cases[] = {
        { { 1500, 400 }, 2, 1500, 400, 300 },
        { { 100, 50 }, 1, 100, 50, 0 },
        { { 8000, 5000 }, 4, 0, 1000, 900 },
        { { 0, 0 }, 4, 0, 1000, 900 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct machine_facts facts = {
            .cpus = 4, .memory_bytes = 1000, .hugepages_bytes = 1, .hugepages.bytes = { 1 }
        };
        struct machine_memory memory = { .capacity_bytes = 1000, .working_set_bytes = 100, .available_bytes = 900 };

        machine_facts_limit(&facts, &cases[i].limits);
        machine_memory_limit(&memory, &cases[i].limits);
        assert_int_equal(facts.cpus, cases[i].cpus);
        assert_int_equal(facts.cpu_limit_milli, cases[i].cpu_limit_milli);
        assert_int_equal(facts.memory_bytes, cases[i].memory_bytes);
        assert_int_equal(facts.hugepages_bytes + facts.hugepages.bytes[0], 0);
        assert_int_equal(memory.capacity_bytes, cases[i].memory_bytes);
        assert_int_equal(memory.available_bytes, cases[i].available_bytes);
    }
}
