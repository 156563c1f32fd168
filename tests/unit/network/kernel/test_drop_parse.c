/* SPDX-License-Identifier: Apache-2.0 */
/* The samples of dropped packets that a pod can shape. test_network_policy.c has the kernel's own messages. */
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>

#include "base/buf.h"
#include "base/mem.h"
#include "fact.h"
#include "kernel/nfnetlink.h"
#include "network/drop_log.h"

#define IPV4(version, fragment, protocol) version "000000 0000" fragment " 40" protocol "0000 0a000001 0a000002 "
#define IPV6(next)                        "60000000 0000" next "40 fd000000000000000000000000000001 fd000000000000000000000000000002 "
#define PORTS                             "00070050"

static void describe_sample(void *user, const struct rt_dropped_packet *p)
{
    buf_printf(user, "%d %s %d %s %d", p->protocol, IP_ADDRESS_TEXT(&p->source.address), p->source.port,
               IP_ADDRESS_TEXT(&p->destination.address), p->destination.port);
}

static void expect_sample(const char *prefix, const char *hex, const char *expected)
{
    AUTO(buf_done) struct buf packet = BUF_TEXT;
    AUTO(buf_done) struct buf text = BUF_TEXT;
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = nfnetlink_put_header(&request, NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET, 0, 0);

    for (const char *c = hex + strspn(hex, " "); *c; c += 2 + strspn(c + 2, " ")) {
        const char digits[] = { c[0], c[1], '\0' };

        buf_putc(&packet, (char)strtoul(digits, NULL, 16));
    }
    mnl_attr_put_strz(h, NFULA_PREFIX, prefix);
    mnl_attr_put(h, NFULA_PAYLOAD, packet.len, buf_str(&packet));
    rt_drop_log_parse(h, h->nlmsg_len, describe_sample, &text);
    assert_string_equal(buf_str(&text), expected);
}

FACT(ports_are_read_only_where_a_packet_has_them)
{
    static const char *const cases[][2] = {
        { IPV4("45", "0000", "06") PORTS, "6 10.0.0.1 7 10.0.0.2 80" },
        { IPV4("46", "2000", "84") "01010101" PORTS, "132 10.0.0.1 7 10.0.0.2 80" }, /* options; a first fragment */
        { IPV4("45", "0001", "11") PORTS, "17 10.0.0.1 0 10.0.0.2 0" },              /* a later fragment */
        { IPV4("4f", "0000", "06") PORTS, "6 10.0.0.1 0 10.0.0.2 0" },               /* options beyond the end */
        { IPV4("45", "0000", "06") "000700", "6 10.0.0.1 0 10.0.0.2 0" },
        { IPV4("45", "0000", "01") PORTS, "1 10.0.0.1 0 10.0.0.2 0" },
        { IPV6("11") PORTS, "17 fd00::1 7 fd00::2 80" },
        { IPV6("00") "2c01 0000000000000000000000000000 06ff000100000000" PORTS, "6 fd00::1 7 fd00::2 80" },
        { IPV6("2c") "1100000800000000" PORTS, "17 fd00::1 0 fd00::2 0" },
        { IPV6("3c") "06ff000000000000" PORTS, "6 fd00::1 0 fd00::2 0" },
        { IPV6("3c") PORTS, "60 fd00::1 0 fd00::2 0" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_sample("denied-egress", cases[i][0], cases[i][1]);
}

FACT(malformed_packets_and_those_of_other_rules_are_skipped)
{
    expect_sample("denied-egress", "", "");
    expect_sample("denied-egress", "45000000", "");
    expect_sample("denied-egress", "60000000", "");
    expect_sample("denied-egress", IPV4("44", "0000", "06") PORTS, "");
    expect_sample("denied-egress", IPV4("55", "0000", "06") PORTS, "");
    expect_sample("denied", IPV4("45", "0000", "06") PORTS, "");
}
