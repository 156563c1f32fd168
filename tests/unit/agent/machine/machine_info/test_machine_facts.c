/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/facts.h"

#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

static struct machine_facts facts_of(const char *ip, int64_t cpus, int64_t memory, const char *os)
{
    struct machine_facts f = {
        .name = xstrdup("n1"), .ips = strv_new(), .cpus = cpus, .memory_bytes = memory, .os_image = xstrdup(os)
    };
    strv_push(&f.ips, ip);
    return f;
}

FACT(changed_facts_are_adopted)
{
    static const struct {
        const char *ip;
        int64_t cpus, memory;
        const char *os;
        bool changed;
        int64_t expected_memory;
    } cases[] = {
        { "192.0.2.1", 2, 10000, "A", false, 10000 }, { "192.0.2.2", 2, 10000, "A", true, 10000 },
        { "192.0.2.1", 3, 10000, "A", true, 10000 },  { "192.0.2.1", 2, 20000, "A", true, 20000 },
        { "192.0.2.1", 2, 10100, "A", false, 10000 }, /* A small fluctuation is ignored. */
        { "192.0.2.1", 2, 10000, "B", true, 10000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(machine_facts_done) struct machine_facts f = facts_of("192.0.2.1", 2, 10000, "A");
        AUTO(machine_facts_done)
        struct machine_facts now = facts_of(cases[i].ip, cases[i].cpus, cases[i].memory, cases[i].os);
        free(now.name);
        now.name = xstrdup("renamed");
        if (machine_facts_follow(&f, &now) != cases[i].changed)
            fail_msg("row %zu", i);
        assert_string_equal(f.name, "n1");
        assert_string_equal(f.ips[0], cases[i].ip);
        assert_null(f.ips[1]);
        assert_int_equal(f.cpus, cases[i].cpus);
        assert_int_equal(f.memory_bytes, cases[i].expected_memory);
        assert_string_equal(f.os_image, cases[i].os);
    }
}

FACT(the_last_address_is_retained_when_none_is_found)
{
    AUTO(machine_facts_done) struct machine_facts f = facts_of("192.0.2.1", 2, 10000, "A");
    AUTO(machine_facts_done) struct machine_facts none = facts_of("192.0.2.2", 2, 10000, "A");
    AUTO(machine_facts_done) struct machine_facts now = facts_of("192.0.2.2", 2, 10000, "A");

    strv_free(none.ips);
    none.ips = strv_new();
    assert_false(machine_facts_follow(&f, &none));
    assert_string_equal(f.ips[0], "192.0.2.1");
    assert_true(machine_facts_follow(&none, &now)); /* The node gets its first address. */
    assert_string_equal(none.ips[0], "192.0.2.2");
}

FACT(every_huge_page_size_is_measured_and_followed)
{
    const struct rt_hugepages expected = { { [RT_HUGEPAGE_64KB] = 3 << 16,
                                             [RT_HUGEPAGE_512MB] = RT_HUGEPAGES_NONE,
                                             [RT_HUGEPAGE_16GB] = INT64_C(16) << 30 } };
    AUTO(machine_facts_done) struct machine_facts f = facts_of("192.0.2.1", 2, 10000, "A");
    AUTO(machine_facts_done) struct machine_facts now = facts_of("192.0.2.1", 2, 10000, "A");

    (void)fact_file("kernel/mm/hugepages/hugepages-64kB/nr_hugepages", "3\n");
    (void)fact_file("kernel/mm/hugepages/hugepages-524288kB/nr_hugepages", "0\n");
    (void)fact_file("kernel/mm/hugepages/hugepages-16777216kB/nr_hugepages", "1\n");
    machine_hugepages_measure(fact_folder(), &now.hugepages, NULL);
    assert_true(machine_facts_follow(&f, &now));
    assert_memory_equal(&f.hugepages, &expected, sizeof(expected));
}
