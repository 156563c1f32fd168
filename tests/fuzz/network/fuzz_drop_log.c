/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_drop_log.c - the kernel's samples of dropped packets. The input is parsed as a whole datagram, and as the packet
 * in a valid one. A packet that is reported has two addresses of one family, and ports only if its protocol has them.
 */
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <linux/netlink.h>
#include <string.h>

#include "base/mem.h"
#include "fuzz.h"
#include "network/drop_log.h"

enum { PACKET_BYTES_MAX = 4096 };

static void check_dropped_packet(void *user, const struct rt_dropped_packet *p)
{
    const bool has_ports = p->protocol == IPPROTO_TCP || p->protocol == IPPROTO_UDP || p->protocol == IPPROTO_SCTP;

    (void)user;
    assert(p->source.address.len == 4 || p->source.address.len == 16);
    assert(p->source.address.len == p->destination.address.len);
    assert(has_ports || (!p->source.port && !p->destination.port));
    assert(p->direction < RT_DIRECTION_NR);
}

/* The copy has the exact size, so that the sanitizer sees a read beyond its end. */
static void parse_log_datagram(const void *head, size_t head_len, const uint8_t *data, size_t len, size_t padding)
{
    const size_t total = head_len + len + padding;

    if (!total)
        return;
    AUTO(free) char *datagram = xcalloc(1, total);

    memcpy(datagram, head, head_len);
    if (len)
        memcpy(datagram + head_len, data, len);
    rt_drop_log_parse(datagram, total, check_dropped_packet, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct {
        struct nlmsghdr header;
        struct nfgenmsg family;
        struct nlattr prefix;
        char prefix_text[16];
        struct nlattr payload;
    } head = { .header.nlmsg_type = NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET,
               .prefix = { sizeof(struct nlattr) + sizeof("denied-ingress"), NFULA_PREFIX },
               .prefix_text = "denied-ingress",
               .payload.nla_type = NFULA_PAYLOAD };

    parse_log_datagram("", 0, data, len, 0);
    if (len > PACKET_BYTES_MAX)
        return 0;
    head.header.nlmsg_len = (uint32_t)(sizeof(head) + NLMSG_ALIGN(len));
    head.payload.nla_len = (uint16_t)(sizeof(struct nlattr) + len);
    parse_log_datagram(&head, sizeof(head), data, len, NLMSG_ALIGN(len) - len);
    return 0;
}
