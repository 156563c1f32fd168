/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "pods/bridge/masquerade.h"

FACT(cidrs_are_merged_into_intervals)
{
    static const char *const cases[][2] = {
        { "1.2.3.4/0 10.1.2.3/16", "0.0.0.0-255.255.255.255 " },
        { "10.1.1.0/24 10.1.3.0/25 10.1.0.0/24", "10.1.0.0-10.1.1.255 10.1.3.0-10.1.3.127 " },
        { "10.0.0.0/24 10.0.0.0/8 10.2.0.0/16", "10.0.0.0-10.255.255.255 " },
        { "fd00::100/120 255.255.255.255/32 fd00::/120", "255.255.255.255-255.255.255.255 fd00::-fd00::1ff " },
        { "fd00::/129", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **cidrs = strv_split(cases[i][0], ' ');
        AUTO(buf_done) struct buf text = BUF_TEXT;
        struct bridge_masquerade m;
        assert_int_equal(
            bridge_masquerade_init(&m, (struct rt_strings){ (const char *const *)cidrs, strv_len(cidrs) }, NULL),
            *cases[i][1] ? 0 : -EINVAL);
        for (size_t k = 0; k < m.configured.len; k++)
            buf_printf(&text, "%s-%s ", IP_ADDRESS_TEXT(&m.configured.items[k].first),
                       IP_ADDRESS_TEXT(&m.configured.items[k].last));
        assert_string_equal(buf_str(&text), cases[i][1]);
        bridge_masquerade_done(&m);
    }
}

FACT(only_a_real_change_of_the_peers_is_reported)
{
    static const struct cidr c[] = { { { 10, 1 }, 4, 24 }, { { 10, 2 }, 4, 24 }, { { 10, 1 }, 4, 24 } };
    struct bridge_masquerade m = { .knows_peers = false };

    assert_true(bridge_masquerade_set_peers(&m, &(struct rt_network_peers){ 0 }));
    assert_false(bridge_masquerade_set_peers(&m, &(struct rt_network_peers){ 0 }));
    assert_true(bridge_masquerade_set_peers(&m, &(struct rt_network_peers){ c, 1, c, 2 }));
    assert_false(bridge_masquerade_set_peers(&m, &(struct rt_network_peers){ c, 1, c + 1, 2 }));
    assert_true(bridge_masquerade_set_peers(&m, &(struct rt_network_peers){ c + 1, 1, c + 1, 2 }));
    bridge_masquerade_done(&m);
}
