/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup_internal.h"
#include "fact.h"

#define STAT                                                                     \
    "anon 4096\ninactive_file 8192\ninactive_file_x 1\noom 1\noom_kill 7\nlast " \
    "18446744073709551615\n"

#define PRESSURE                                        \
    "some avg10=1.50 avg60=0.00 avg300=0.00 total=12\n" \
    "full avg10=0.00 avg60=0.00 avg300=0.00 total=3\n"

static const struct {
    const char *text, *key;
    int result;
    uint64_t value;
} cases[] = {
    { "12\n", NULL, 0, 12 },
    { "12", NULL, 0, 12 },
    { "max\n", NULL, 0, UINT64_MAX },
    { "", NULL, -ENOENT, 0 },
    { "-1\n", NULL, -ENOENT, 0 },
    { "x\n", NULL, -ENOENT, 0 },
    { "123456789012345678901234567890\n", NULL, -ENOENT, 0 },
    { STAT, "anon", 0, 4096 },
    { STAT, "inactive_file", 0, 8192 },
    { STAT, "oom_kill", 0, 7 },
    { STAT, "oom", 0, 1 },
    { STAT, "last", 0, UINT64_MAX },
    { STAT, "file", -ENOENT, 0 },
    { STAT, "ano", -ENOENT, 0 },
    { "anon\n", "anon", -ENOENT, 0 },
    { "anon ", "anon", -ENOENT, 0 },
};

FACT(numbers_are_found_by_key)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t value = 0;
        assert_int_equal(cgroup_usage_number(cases[i].text, cases[i].key, &value), cases[i].result);
        assert_int_equal(value, cases[i].value);
    }
}

FACT(pressures_are_read_with_their_averages)
{
    struct rt_pressures p = cgroup_pressures(PRESSURE);
    assert_int_equal(p.known, 1);
    assert_int_equal(p.some.total_us, 12);
    assert_true(p.some.avg10 > 1.49 && p.some.avg10 < 1.51);
    assert_int_equal(p.full.total_us, 3);
    assert_int_equal(cgroup_pressures("").known, 0);
}
