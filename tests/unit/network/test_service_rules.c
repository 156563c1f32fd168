/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "nft_rules.h"

static const struct rt_services_config config = { .table = "t", .bridge = "br0" };

/* What makes wanted out of before; before NULL: all of it. */
static void change(const struct rt_service *before, size_t before_len, const struct rt_service *wanted, size_t len,
                   struct buf *ret)
{
    AUTO(service_rules_done) struct service_rules old = { 0 }, new = { 0 };
    assert_int_equal(service_rules_make(&config, before, before_len, &old, NULL), 0);
    assert_int_equal(service_rules_make(&config, wanted, len, &new, NULL), 0);
    service_rules_change(&config, before ? &old : NULL, &new, ret);
    assert_false(buf_too_large(ret));
}

static const struct rt_service_target one[] = { { "10.86.0.2", 8080 } },
                                      two[] = { { "10.86.0.2", 53 }, { "10.86.0.3", 5353 } },
                                      whole[] = { { "10.86.0.4", 0 } },
                                      wholes[] = { { "10.86.0.4", 0 }, { "10.86.0.5", 0 } };

FACT(each_service_has_the_rules_that_it_needs)
{
    static const struct {
        struct rt_service service;
        const char *rule;
    } cases[] = {
        { { "10.96.0.1", RT_TCP, 80, 0, false, one, 1, false },
          "add rule inet t to_10.96.0.1_80_tcp iifname \"br0\" meta mark set meta mark | 0x2000\n"
          "add rule inet t to_10.96.0.1_80_tcp meta l4proto tcp dnat ip addr . port to numgen random mod 1 map { 0 : 10.86.0.2 . 8080 }\n"
          "add element inet t cluster_ips { 10.96.0.1 }\n"
          "add element inet t ports { 10.96.0.1 . tcp . 80 : goto to_10.96.0.1_80_tcp }\n" },
        { { "10.96.0.1", RT_UDP, 53, 0, false, two, 2, false },
          "numgen random mod 2 map { 0 : 10.86.0.2 . 53, 1 : 10.86.0.3 . 5353 }\n" },
        { { "10.96.0.1", RT_TCP, 53, 60, false, two, 2, false },
          "ip saddr @at_10.96.0.1_53_tcp_10.86.0.3_5353_60 goto at_10.96.0.1_53_tcp_10.86.0.3_5353_60\n" },
        { { "10.96.0.1", RT_TCP, 0, 0, false, whole, 1, false }, "names { 10.96.0.1 : 10.86.0.4 }\n" },
        { { "10.96.0.1", RT_TCP, 0, 0, false, wholes, 2, false }, "whole { 10.96.0.1 : goto to_10.96.0.1_0_any }\n" },
        { { NULL, RT_TCP, 30080, 0, false, one, 1, false }, "node_ports { tcp . 30080 : goto to_node_30080_tcp }\n" },
        { { NULL, RT_TCP, 30080, 0, true, one, 1, false }, "to_node_30080_tcp iifname \"br0\" meta mark set" },
        { { "10.96.0.1", RT_TCP, 80, 0, false, NULL, 0, false },
          "}\n}\nadd element inet t cluster_ips { 10.96.0.1 }\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(10000);
        change(NULL, 0, &cases[i].service, 1, &text);
        if (!strstr(buf_str(&text), cases[i].rule))
            fail_msg("%s is not in\n%s", cases[i].rule, buf_str(&text));
    }
}

FACT(only_differences_are_sent)
{
    static const struct rt_service a = { "10.96.0.1", RT_TCP, 80, 0, false, one, 1, false },
                                   b = { "10.96.0.2", RT_TCP, 53, 60, false, two, 2, false },
                                   b_less = { "10.96.0.2", RT_TCP, 53, 60, false, two, 1, false };
    const struct rt_service before[] = { a, b }, other_order[] = { b, a }, wanted[] = { a, b_less };
    AUTO(buf_done) struct buf nothing = BUF_INIT(10000), less = BUF_INIT(10000);
    change(before, 2, other_order, 2, &nothing);
    assert_string_equal(buf_str(&nothing), "");
    change(before, 2, wanted, 2, &less);
    assert_null(strstr(buf_str(&less), "10.96.0.1")); /* another service is left alone */
    assert_null(
        strstr(buf_str(&less), "set inet t at_10.96.0.2_53_tcp_10.86.0.2")); /* and who called the one that stays */
    assert_non_null(strstr(buf_str(&less), "delete set inet t at_10.96.0.2_53_tcp_10.86.0.3_5353_60\n"));
}

FACT(changed_names_need_no_nft_program)
{
    static const struct rt_service none = { .address = "198.18.0.1" },
                                   a = { .address = "198.18.0.1", .targets = whole, .targets_len = 1 },
                                   b = { .address = "198.18.0.1", .targets = wholes + 1, .targets_len = 1 },
                                   port = { "198.18.0.1", RT_TCP, 80, 0, false, one, 1, false };
    static const struct {
        const struct rt_service *before, *wanted;
        bool alone;
        size_t len;
    } rows[] = { { &a, &a, true, 0 },    { &none, &a, true, 1 },  { &a, &b, true, 2 },
                 { &a, &none, true, 1 }, { &a, &port, false, 0 }, { &none, &port, false, 0 } };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(service_rules_done) struct service_rules old = { 0 }, new = { 0 };
        struct nft_element names[NFT_ELEMENTS_MAX];
        size_t len;
        assert_int_equal(service_rules_make(&config, rows[i].before, 1, &old, NULL), 0);
        assert_int_equal(service_rules_make(&config, rows[i].wanted, 1, &new, NULL), 0);
        assert_int_equal(service_rules_renamed(&old, &new, names, &len), rows[i].alone);
        assert_int_equal(rows[i].alone ? len : 0, rows[i].len);
        if (len == 2) {
            assert_true(names[0].gone && !names[1].gone);
            assert_int_equal(names[1].value, 0x0a560005);
        }
    }
}

/* The text goes to a program that would take any rule. */
FACT(an_invalid_address_is_refused)
{
    static const struct rt_service_target bad[] = { { "10.86.0.2 accept", 1 } }, half[] = { { "10.86.0.2", 0 } };
    static const struct rt_service services[] = {
        { "x; flush ruleset", RT_TCP, 80, 0, false, NULL, 0, false },
        { "198.18.0.1", RT_TCP, 70000, 0, false, NULL, 0, false },
        { "198.18.0.1", RT_TCP, 80, 0, false, bad, 1, false },
        { "198.18.0.1", RT_TCP, 80, 0, false, half, 1, false },
        { "198.18.0.1", 9, 80, 0, false, NULL, 0, false },
        { NULL, RT_TCP, 0, 0, false, whole, 1, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        AUTO(service_rules_done) struct service_rules rules = { 0 };
        struct err err = ERR_INIT;
        assert_int_equal(service_rules_make(&config, &services[i], 1, &rules, &err), -EINVAL);
        assert_int_equal(rules.len, 0);
    }
}
