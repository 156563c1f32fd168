/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drop_parse.c - reads the addresses and ports of a dropped packet. Pure.
 *
 * The kernel writes the netlink message, but a pod or any other machine chooses each byte of the packet in it.
 */
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>

#include "kernel/nfnetlink.h"
#include "network/drop_log.h"
#include "policy/kernel/rules.h"

enum { EXTENSION_UNIT_BYTES = 8, PORTS_BYTES = 4 };

struct packet_bytes {
    const uint8_t *data;
    size_t len;
};

static uint16_t read_be16(const uint8_t *bytes)
{
    return (uint16_t)(bytes[0] << 8 | bytes[1]);
}

static void parse_packet_ports(struct packet_bytes packet, size_t offset, struct rt_dropped_packet *ret)
{
    if (ret->protocol != IPPROTO_TCP && ret->protocol != IPPROTO_UDP && ret->protocol != IPPROTO_SCTP)
        return;
    if (offset + PORTS_BYTES > packet.len)
        return;
    ret->source.port = read_be16(packet.data + offset);
    ret->destination.port = read_be16(packet.data + offset + 2);
}

static bool parse_ipv4_packet(struct packet_bytes packet, struct rt_dropped_packet *ret)
{
    struct iphdr header;

    if (packet.len < sizeof(header))
        return false;
    memcpy(&header, packet.data, sizeof(header));
    const size_t header_len = (size_t)header.ihl * 4;

    if (header_len < sizeof(header))
        return false;
    ret->protocol = header.protocol;
    ret->source.address = ip_address_from_bytes(&header.saddr, sizeof(header.saddr));
    ret->destination.address = ip_address_from_bytes(&header.daddr, sizeof(header.daddr));
    if ((ntohs(header.frag_off) & IP_OFFMASK) == 0)
        parse_packet_ports(packet, header_len, ret);
    return true;
}

static bool is_extension_header(uint8_t protocol)
{
    return protocol == IPPROTO_HOPOPTS || protocol == IPPROTO_ROUTING || protocol == IPPROTO_FRAGMENT ||
           protocol == IPPROTO_DSTOPTS;
}

static bool parse_ipv6_packet(struct packet_bytes packet, struct rt_dropped_packet *ret)
{
    struct ip6_hdr header;
    size_t offset = sizeof(header);

    if (packet.len < sizeof(header))
        return false;
    memcpy(&header, packet.data, sizeof(header));
    ret->protocol = header.ip6_nxt;
    ret->source.address = ip_address_from_bytes(&header.ip6_src, sizeof(header.ip6_src));
    ret->destination.address = ip_address_from_bytes(&header.ip6_dst, sizeof(header.ip6_dst));
    while (is_extension_header(ret->protocol) && offset + EXTENSION_UNIT_BYTES <= packet.len) {
        const uint8_t *extension = packet.data + offset;
        const bool is_fragment = ret->protocol == IPPROTO_FRAGMENT;

        ret->protocol = extension[0];
        if (is_fragment && read_be16(extension + 2) >> 3 != 0) /* Only the first fragment has the ports. */
            return true;
        offset += EXTENSION_UNIT_BYTES;
        if (!is_fragment)
            offset += (size_t)extension[1] * EXTENSION_UNIT_BYTES;
    }
    parse_packet_ports(packet, offset, ret);
    return true;
}

static bool parse_ip_packet(const struct nlattr *payload, struct rt_dropped_packet *ret)
{
    const struct packet_bytes packet = { mnl_attr_get_payload(payload), mnl_attr_get_payload_len(payload) };

    if (!packet.len)
        return false;
    const int version = packet.data[0] >> 4;

    if (version == 4)
        return parse_ipv4_packet(packet, ret);
    return version == 6 && parse_ipv6_packet(packet, ret);
}

static bool parse_log_prefix(const struct nlattr *prefix, struct rt_dropped_packet *ret)
{
    const size_t len = mnl_attr_get_payload_len(prefix);

    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        for (size_t is_reply = 0; is_reply < 2; is_reply++) {
            const char *chain = policy_denial_chains[direction][is_reply];

            if (len != strlen(chain) + 1 || memcmp(mnl_attr_get_payload(prefix), chain, len) != 0)
                continue;
            ret->direction = direction;
            ret->is_reply = is_reply;
            return true;
        }
    }
    return false;
}

static bool parse_log_message(const struct nlmsghdr *h, struct rt_dropped_packet *ret)
{
    if (h->nlmsg_type != (NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET))
        return false;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg))
        return false;
    const struct nlattr *prefix = nfnetlink_attr(h, NFULA_PREFIX);
    const struct nlattr *payload = nfnetlink_attr(h, NFULA_PAYLOAD);

    if (!prefix || !payload)
        return false;
    return parse_log_prefix(prefix, ret) && parse_ip_packet(payload, ret);
}

void rt_drop_log_parse(const void *datagram, size_t len, rt_drop_fn fn, void *user)
{
    size_t offset = 0;

    while (len - offset >= sizeof(struct nlmsghdr)) {
        const struct nlmsghdr *h = (const void *)((const char *)datagram + offset);
        const size_t message_len = NLMSG_ALIGN((size_t)h->nlmsg_len);
        struct rt_dropped_packet packet = { .is_reply = false };

        /* NLMSG_ALIGN() computes in 32 bits, so it turns the largest lengths into 0. */
        if (message_len < sizeof(*h) || h->nlmsg_len < sizeof(*h) || message_len > len - offset)
            return;
        if (parse_log_message(h, &packet))
            fn(user, &packet);
        offset += message_len;
    }
}
