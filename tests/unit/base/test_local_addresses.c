/* SPDX-License-Identifier: Apache-2.0 */
#include "base/local_addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include "base/ip.h"
#include "fact.h"

struct ipv6_message {
    struct nlmsghdr header;
    struct ifaddrmsg address;
    struct {
        struct rtattr header;
        unsigned char bytes[16];
    } attributes[2];
};

static struct ipv6_message ipv6_message(unsigned char scope, const char *local, const char *peer)
{
    struct ipv6_message m = {
        .header = { .nlmsg_len = sizeof(m), .nlmsg_type = RTM_NEWADDR },
        .address = { .ifa_family = AF_INET6, .ifa_scope = scope, .ifa_index = 7 },
        .attributes = { { .header = { RTA_LENGTH(16), IFA_LOCAL } }, { .header = { RTA_LENGTH(16), IFA_ADDRESS } } },
    };
    assert_int_equal(ip_parse(local, m.attributes[0].bytes) + ip_parse(peer, m.attributes[1].bytes), 32);
    return m;
}

FACT(link_local_addresses_and_peers_are_omitted)
{
    const struct ipv6_message messages[] = { ipv6_message(RT_SCOPE_LINK, "fe80::1", "fe80::1"),
                                             ipv6_message(RT_SCOPE_UNIVERSE, "2001:db8::1", "2001:db8::2") };
    AUTO(local_addresses_done) struct local_addresses found = { .len = 0 };

    assert_int_equal(local_addresses_parse(messages, sizeof(messages), &found), 0);
    assert_int_equal(found.len, 1);
    assert_int_equal(found.items[0].interface_index, 7);
    assert_memory_equal(found.items[0].bytes, messages[1].attributes[0].bytes, 16);
}

FACT(a_truncated_or_interrupted_dump_is_an_error)
{
    struct ipv6_message m = ipv6_message(RT_SCOPE_UNIVERSE, "2001:db8::1", "2001:db8::1");
    AUTO(local_addresses_done) struct local_addresses found = { .len = 0 };

    assert_int_equal(local_addresses_parse(&m, sizeof(m) - 1, &found), -EBADMSG);
    m.header.nlmsg_flags = NLM_F_DUMP_INTR;
    assert_int_equal(local_addresses_parse(&m, sizeof(m), &found), -EINTR);
    assert_int_equal(found.len, 0);
}

FACT(the_loopback_interface_has_the_addresses_that_libc_reports)
{
    AUTO(local_addresses_done) struct local_addresses found = { .len = 0 };
    struct ifaddrs *all;
    size_t expected = 0, matches = 0;

    assert_int_equal(local_addresses_list(AF_INET, &found, NULL), 0);
    assert_int_equal(getifaddrs(&all), 0);
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        const struct sockaddr_in *a = (const void *)i->ifa_addr;
        if (!a || a->sin_family != AF_INET || !(i->ifa_flags & IFF_LOOPBACK))
            continue;
        expected++;
        for (size_t k = 0; k < found.len; k++)
            matches += memcmp(found.items[k].bytes, &a->sin_addr, 4) == 0 &&
                       found.items[k].interface_index == if_nametoindex("lo");
    }
    freeifaddrs(all);
    assert_int_equal(matches, expected);
}
