/* SPDX-License-Identifier: Apache-2.0 */
#include "bridge_masquerade.h"
#include "fact.h"

#define STRINGS(...) \
    ((struct rt_strings){ (const char *const[]){ __VA_ARGS__ }, ARRAY_LEN(((const char *const[]){ __VA_ARGS__ })) })

static void assert_exempt(const struct bridge_masquerade *m, const char *bridge_cidr, const char *expected)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    char address[ADDRESS_TEXT_BYTES];
    struct address_range range;

    assert_int_equal(address_range_parse(bridge_cidr, &range, NULL), 0);
    for (size_t i = 0; i < bridge_masquerade_exempt_len(m, &range); i++) {
        address_text(m->exempt[i].network, address);
        buf_printf(&text, "%s/%u ", address, m->exempt[i].prefix_len);
    }
    assert_string_equal(buf_str(&text), expected);
}

FACT(configured_cidrs_may_have_any_prefix_length)
{
    struct bridge_masquerade m;
    struct err err = ERR_INIT;

    assert_int_equal(bridge_masquerade_init(&m, STRINGS("1.2.3.4/0", "10.1.2.3/16", "192.0.2.7/32"), &err), 0);
    assert_exempt(&m, "10.85.0.0/24", "0.0.0.0/0 10.1.0.0/16 192.0.2.7/32 ");
    bridge_masquerade_done(&m);
    assert_int_equal(bridge_masquerade_init(&m, STRINGS("fd00::/64"), &err), -EINVAL);
    assert_non_null(strstr(err.msg, "fd00::/64"));
    bridge_masquerade_done(&m);
}

FACT(peers_count_only_while_they_route_to_the_range_of_the_bridge)
{
    struct bridge_masquerade m;

    assert_int_equal(bridge_masquerade_init(&m, STRINGS("192.0.2.0/24"), NULL), 0);
    assert_true(bridge_masquerade_set_peers(&m, "10.1.0.0/24", STRINGS("10.1.2.0/24", "0.0.0.0/0", "10.1.1.0/24")));
    assert_exempt(&m, "10.1.0.0/24", "192.0.2.0/24 10.1.1.0/24 10.1.2.0/24 ");
    assert_exempt(&m, "10.85.0.0/24", "192.0.2.0/24 ");
    assert_false(bridge_masquerade_set_peers(&m, "10.1.0.0/24", STRINGS("10.1.1.0/24", "10.1.2.0/24")));
    assert_true(bridge_masquerade_set_peers(&m, "10.1.9.0/24", STRINGS("10.1.1.0/24", "10.1.2.0/24")));
    assert_true(bridge_masquerade_set_peers(&m, NULL, STRINGS("10.1.1.0/24")));
    assert_exempt(&m, "10.1.9.0/24", "192.0.2.0/24 ");
    assert_false(bridge_masquerade_set_peers(&m, "10.1.0.0/24", (struct rt_strings){ .len = 0 }));
    bridge_masquerade_done(&m);
}
