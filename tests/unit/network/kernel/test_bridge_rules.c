/* SPDX-License-Identifier: Apache-2.0 */
/* The integration tests check what the rules do. These check which pods and settings get which rules. */
#include "fact.h"
#include "pods/bridge/rules.h"

static const char *const ips[] = { "10.85.0.2", "fd00::2" };
enum stack { V4, V6, DUAL };

static struct network_record record_of(enum stack stack, const struct network_port *port)
{
    return (struct network_record){ .link = "oar1",
                                    .addresses = { ips + (stack == V6), stack == DUAL ? 2 : 1 },
                                    .ports = { port, port != NULL } };
}

#define ALL4 "add element inet t hostports { tcp . 8080 : 10.85.0.2 . 80 }\n"
#define ALL6 "add element inet t hostports6 { tcp . 8080 : fd00::2 . 80 }\n"

FACT(the_host_ip_selects_the_families)
{
    static const struct {
        enum stack stack;
        const char *host_ip, *text;
    } cases[] = {
        { DUAL, NULL, ALL4 ALL6 },
        { DUAL, "0.0.0.0", ALL4 },
        { DUAL, "::", ALL6 },
        { V4, "::", ALL4 },
        { V6, "0.0.0.0", ALL6 },
        { DUAL, "fd01::1", "add element inet t hostports_at6 { tcp . fd01::1 . 8080 : fd00::2 . 80 }\n" },
        { DUAL, "127.0.0.1", "add element inet t hostports_at { tcp . 127.0.0.1 . 8080 : 10.85.0.2 . 80 }\n" },
        { V4, "fd01::1", "" },
        { V6, "127.0.0.1", "" },
        { DUAL, "1 } drop", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct network_record r =
            record_of(cases[i].stack, &(struct network_port){ RT_TCP, 80, 8080, cases[i].host_ip });
        const struct bridge_pod pod = bridge_pod_of(&r);
        AUTO(buf_done) struct buf text = BUF_TEXT;
        bridge_rules_pod(&(struct bridge_rules){ .table = "t", .trusting = true }, &pod, true, &text);
        assert_string_equal(buf_str(&text), cases[i].text);
        assert_int_equal(bridge_pod_check_ports(&pod, NULL), text.len ? 0 : -ENOTSUP);
    }
}

FACT(invalid_ports_never_reach_the_rules)
{
    static const struct network_port ports[] = {
        { RT_TCP, 0, 8080, NULL }, { RT_TCP, 80, 70000, NULL }, { 3, 80, 8080, NULL }, { -1, 80, 8080, NULL }
    };

    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        const struct network_record r = record_of(DUAL, &ports[i]);
        const struct bridge_pod pod = bridge_pod_of(&r);
        assert_int_equal(bridge_pod_check_ports(&pod, NULL), -EINVAL);
        assert_false(bridge_pod_next_mapping(&pod, &(size_t){ 0 }, &(struct bridge_mapping){ 0 }));
    }
}

FACT(host_ports_conflict_within_a_family)
{
    static const struct {
        const char *a, *b;
        enum stack stack;
        int protocol, conflict;
    } cases[] = {
        { NULL, "192.0.2.1", V4, RT_TCP, 8080 },     { NULL, NULL, V4, RT_UDP, 0 },
        { "192.0.2.1", "192.0.2.2", V4, RT_TCP, 0 }, { "192.0.2.1", "::", V4, RT_TCP, 8080 },
        { "192.0.2.1", "::", DUAL, RT_TCP, 0 },      { "fd01::1", "FD01:0::1", DUAL, RT_TCP, 8080 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct network_port p = { RT_TCP, 80, 8080, cases[i].a }, q = { cases[i].protocol, 81, 8080, cases[i].b };
        const struct network_record x = record_of(cases[i].stack, &p), y = record_of(cases[i].stack, &q);
        const struct bridge_pod a = bridge_pod_of(&x), b = bridge_pod_of(&y);
        assert_int_equal(bridge_pod_conflict(&a, &b), cases[i].conflict);
    }
}

FACT(an_ipv4_pod_without_host_ports_needs_no_run_of_nft)
{
    const struct network_record r = record_of(V4, NULL);
    const struct bridge_pod pod = bridge_pod_of(&r);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    bridge_rules_pod(&(struct bridge_rules){ .table = "t" }, &pod, true, &text);
    assert_int_equal(text.len, 0);
}

FACT(an_ipv4_guest_has_no_ipv6_rules_and_restricts_only_ipv4_forwarding)
{
    struct bridge_ranges ranges;
    const struct bridge_rules t = { .table = "t",
                                    .bridge = "b",
                                    .ranges = &ranges,

                                    .guest = true,
                                    .restricts_forwarding[BRIDGE_IPV4] = true };
    AUTO(buf_done) struct buf text = BUF_TEXT;

    assert_int_equal(bridge_ranges_parse("10.85.0.0/16", &ranges, NULL), 0);
    bridge_rules_replace(&t, &text);
    assert_non_null(strstr(buf_str(&text), " accept\n\t\tmeta nfproto ipv4 drop\n"));
    assert_null(strstr(buf_str(&text), "ipv6"));
}
