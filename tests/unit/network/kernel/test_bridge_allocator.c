/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "pods/bridge/allocator.h"

static struct bridge_allocator allocator;
static struct bridge_ranges ranges;

static void use(const char *cidrs)
{
    assert_int_equal(bridge_ranges_parse(cidrs, &ranges, NULL), 0);
}

static void setup(void)
{
    allocator = (struct bridge_allocator){ 0 };
    use("10.0.0.0/29");
}

static void teardown(void)
{
    bridge_allocator_done(&allocator);
}
EACH_FACT(setup, teardown);

static const struct bridge_addresses *addresses(const char *text)
{
    static struct bridge_addresses a;
    AUTO(strv_free) char **parts = strv_split(text, ' ');

    a = bridge_addresses_parse((const char *const *)parts, strv_len(parts));
    return &a;
}

static void assert_gets(const char *uid, const char *expected)
{
    struct bridge_addresses a = { 0 };

    assert_int_equal(bridge_allocator_choose(&allocator, &ranges, uid, &a, NULL), *expected ? 0 : -ENOSPC);
    if (memcmp(&a, addresses(expected), sizeof(a)) != 0)
        fail_msg("expected %s, got %s %s", expected, IP_ADDRESS_TEXT(&a.of[0]), IP_ADDRESS_TEXT(&a.of[1]));
    bridge_allocator_mark(&allocator, &a, true);
}

static void release(const char *address, int64_t now_ms)
{
    bridge_allocator_mark(&allocator, addresses(address), false);
    bridge_allocator_release(&allocator, addresses(address), now_ms);
}

FACT(a_released_address_is_assigned_last)
{
    assert_gets(NULL, "10.0.0.2");
    assert_gets(NULL, "10.0.0.3");
    assert_gets(NULL, "10.0.0.4");
    assert_gets(NULL, "10.0.0.5");
    assert_gets(NULL, "10.0.0.6");
    release("10.0.0.4", 0);
    release("10.0.0.3", 50000);
    release("10.0.0.2", 60000);
    bridge_allocator_expire(&allocator, 61000);
    assert_false(bridge_allocator_is_released(&allocator, addresses("10.0.0.4")));
    assert_gets(NULL, "10.0.0.4");
    assert_gets(NULL, "10.0.0.3");
    assert_true(bridge_allocator_is_released(&allocator, addresses("10.0.0.3")));
    assert_gets(NULL, "10.0.0.2");
}

FACT(ranges_are_parsed_strictly)
{
    static const char *const invalid[] = { "10.85.0.1/16",
                                           "10.85.0.0/30",
                                           "10.0.0.0/7",
                                           "10.85.0.0",
                                           "10.85.0.0/16 ",
                                           "",
                                           "/",
                                           "fd00::1/64",
                                           "fd00::/126",
                                           "::ffff:10.0.0.0/120",
                                           "10.0.0.0/24,10.0.1.0/24",
                                           "fd00::/64,10.0.0.0/24,fd01::/64" };

    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        if (bridge_ranges_parse(invalid[i], &ranges, NULL) != -EINVAL)
            fail_msg("\"%s\" was accepted", invalid[i]);
}

FACT(pods_get_neither_the_first_two_addresses_nor_the_last)
{
    static const struct {
        const char *cidrs, *address;
        uint32_t offset;
    } cases[] = {
        { "10.0.0.8/29", "10.0.0.9", 0 },
        { "10.0.0.8/29", "10.0.0.10", 2 },
        { "10.0.0.8/29", "10.0.0.14", 6 },
        { "10.0.0.8/29", "10.0.0.15", 0 },
        { "10.0.0.8/29", "10.0.0.2", 0 },
        { "10.0.0.0/8", "10.255.255.254", 0xfffffe },
        { "10.0.0.0/8", "::2", 0 },
        { "fd00::/64,10.0.0.0/8", "fd00::1:2", 0x10002 },
        { "fd00::/64", "fd01::2", 0 },
        { "fd00::/64", "fd00::1:0:2", 0 },
        { "fd00::100/120", "fd00::1fe", 0xfe },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct ip_address a = ip_address_parse(cases[i].address);
        use(cases[i].cidrs);
        assert_int_equal(bridge_ranges_offset(&ranges, &a), cases[i].offset);
        const struct ip_address back = bridge_range_address(&ranges.of[bridge_family(a.len)], cases[i].offset);
        assert_true(!cases[i].offset || ip_address_compare(&a, &back) == 0);
    }
}

FACT(addresses_are_assigned_round_robin)
{
    bridge_allocator_mark(&allocator, addresses("10.0.0.4"), true);
    assert_gets(NULL, "10.0.0.5");
    bridge_allocator_mark(&allocator, addresses("10.0.0.5"), false);
    assert_gets(NULL, "10.0.0.6");
    assert_gets(NULL, "10.0.0.2");
    assert_gets(NULL, "10.0.0.3");
    assert_gets(NULL, "10.0.0.5");
    assert_gets(NULL, "");
}

FACT(both_addresses_have_the_same_offset_while_that_fits)
{
    use("fd00::/125,10.0.0.0/24");
    bridge_allocator_mark(&allocator, addresses("10.0.0.4"), true);
    assert_gets(NULL, "10.0.0.5 fd00::5");
    assert_gets(NULL, "10.0.0.6 fd00::6");
    assert_gets(NULL, "10.0.0.7 fd00::2");
    assert_gets(NULL, "10.0.0.8 fd00::3");
    assert_gets(NULL, "10.0.0.9 fd00::4");
    assert_gets(NULL, "");
}

FACT(others_get_a_reserved_address_last)
{
    bridge_allocator_reserve(&allocator, "a", addresses("10.0.0.2"));
    bridge_allocator_reserve(&allocator, "b", addresses("10.0.0.5"));
    bridge_allocator_reserve(&allocator, "duplicate", addresses("10.0.0.5"));
    bridge_allocator_reserve(&allocator, "old-range", addresses("10.9.0.2"));
    assert_gets("duplicate", "10.0.0.6");
    assert_gets("old-range", "10.0.0.3");
    assert_gets("b", "10.0.0.5");
    assert_gets("c", "10.0.0.4");
    assert_gets("d", "10.0.0.2");
    assert_gets("a", "");
}

FACT(a_pod_with_a_reserved_ipv4_address_also_gets_an_ipv6_one)
{
    bridge_allocator_reserve(&allocator, "a", addresses("10.0.0.4"));
    use("10.0.0.0/24,fd00::/64");
    assert_gets("a", "10.0.0.4 fd00::4");
}

FACT(mac_addresses_differ_across_ranges)
{
    static const char *const pods[] = { "10.0.0.2 fd00::2", "fd00::2", "fd00::3", "fd00:0:0:1::2", "fd00::100:2" };
    uint8_t macs[ARRAY_LEN(pods)][6];

    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        bridge_addresses_mac(addresses(pods[i]), macs[i]);
        for (size_t k = 0; k < i; k++)
            assert_memory_not_equal(macs[i], macs[k], 6);
    }
    assert_memory_equal(macs[0], "\x02\x4f\x0a\0\0\x02", 6);
}
