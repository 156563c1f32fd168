/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cidr.h"
#include "base/ip.h"
#include "fact.h"

FACT(a_range_contains_the_addresses_with_its_prefix)
{
    static const struct {
        const char *range, *address;
        int result;
    } cases[] = {
        { "10.1.2.3/12", "10.15.0.1", 1 }, { "10.1.2.3/12", "10.16.0.1", 0 }, { "0.0.0.0/0", "1.2.3.4", 1 },
        { "0.0.0.0/0", "::1", 0 },         { "0.0.0.0/0", "name", 0 },        { "fd00::1/128", "fd00:0::1", 1 },
        { "fd00::1/128", "fd00::", 0 },    { "10.0.0.0", "", -EINVAL },       { "10.0.0.0/", "", -EINVAL },
        { "10.0.0.0/33", "", -EINVAL },    { "10.0.0.0/-0", "", -EINVAL },    { "10.0.0/8", "", -EINVAL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        unsigned char address[16];
        const size_t len = ip_parse(cases[i].address, address);
        struct cidr range;
        const int r = cidr_parse(cases[i].range, &range);

        if ((r < 0 ? r : cidr_contains(&range, address, len)) != cases[i].result)
            fail_msg("%s, %s", cases[i].range, cases[i].address);
    }
}

FACT(addresses_of_api_objects_are_parsed_as_kubernetes_does)
{
    static const char *const rows[][2] = {
        { "010.001.000.08", "10.1.0.8" },
        { "::FFFF:10.0.0.1", "10.0.0.1" },
        { "FD00:0:0::00a", "fd00::a" },
        { "0.0.0.0", "0.0.0.0" },
        { "10.0.0", "" },
        { "10.0.0.256", "" },
        { "None", "" },
        { NULL, "" },
        { "ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.2555", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct ip_address a = ip_address_parse(rows[i][0]);

        assert_string_equal(IP_ADDRESS_TEXT(&a), rows[i][1]);
    }
}

FACT(a_network_has_no_bits_beyond_its_prefix)
{
    static const char *const rows[][2] = {
        { " 010.1.255.3/17 ", "10.1.128.0/17" },
        { "::ffff:10.1.2.3/104", "10.0.0.0/8" },
        { "fd00::1/7", "fc00::/7" },
        { "10.0.0.0/33", NULL },
        { "10.0.0.0/8 x", NULL },
        { "10.0.0.0", NULL },
        { " /8", NULL },
        { NULL, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct cidr got, expected;

        assert_int_equal(cidr_parse_network(rows[i][0], &got) == 0, rows[i][1] != NULL);
        if (!rows[i][1])
            continue;
        assert_int_equal(cidr_parse(rows[i][1], &expected), 0);
        assert_int_equal(got.prefix_len, expected.prefix_len);
        assert_memory_equal(got.address, expected.address, sizeof(got.address));
    }
}
