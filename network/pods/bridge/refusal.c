/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The inet table rejects a packet right after the translation of Services and host ports, before the kernel would wait
 * for the pod's MAC address. A neighbour of the pod on the bridge sends no packet through the node, so the bridge table
 * redirects its packets there, and responds to its ARP requests.
 */
#include "pods/bridge/refusal.h"

#include <linux/netfilter.h>
#include <stdio.h>

#include "base/mem.h"
#include "pods/bridge/allocator.h"

static const struct refusal_family {
    const char *ip, *type, *set;
} families[BRIDGE_FAMILIES] = {
    [BRIDGE_IPV4] = { "ip", "ipv4_addr", "gone" },
    [BRIDGE_IPV6] = { "ip6", "ipv6_addr", "gone6" },
};

static const struct refusal_table {
    const char *name;
    uint8_t family;
} tables[] = { { "inet", NFPROTO_INET }, { "bridge", NFPROTO_BRIDGE } };

static size_t count_tables(const struct bridge_rules *t)
{
    if (t->guest)
        return 0; /* No proxy or balancer knows a guest's pods. */
    return t->trusting ? 1 : ARRAY_LEN(tables);
}

/* ---- Rules ---- */

/*
 * A bare acknowledgement gets no reset, because its sender may not have read the pod's last bytes yet.
 *
 * br_netfilter sends a reset straight to the port, without translating it back. The packet therefore gets its original
 * destination first.
 */
static void put_reject_rules(const struct bridge_rules *t, const struct refusal_family *f, struct buf *ret)
{
    static const char *const hooks[] = { "prerouting", "output" };

    buf_printf(ret,
               "table inet %s {\n"
               "\tchain refuse_%s {\n"
               "\t\tmeta l4proto != tcp reject\n"
               "\t\ttcp flags & (syn | psh | fin) == 0 drop\n"
               "\t\tct status dnat ct direction original %s daddr set ct original %s daddr"
               " tcp dport set ct original proto-dst\n"
               "\t\treject with tcp reset\n"
               "\t}\n",
               t->table, f->set, f->ip, f->ip);
    for (size_t i = 0; i < ARRAY_LEN(hooks); i++)
        buf_printf(ret,
                   "\tchain refuse_%s {\n"
                   "\t\ttype filter hook %s priority -90; policy accept;\n"
                   "\t\t%s daddr @%s goto refuse_%s\n"
                   "\t}\n",
                   hooks[i], hooks[i], f->ip, f->set, f->set);
    buf_puts(ret, "}\n");
}

/*
 * An ARP request becomes its own reply, with the bridge's MAC address, and returns through its port. Swapping the two
 * IP addresses needs no spare field, because the sender's MAC address ends with its IP address.
 */
static void put_redirect_rules(const struct bridge_rules *t, int family, struct buf *ret)
{
    enum { MAC_SUFFIX_BIT = 64, ARP_SENDER_BIT = 112, ARP_TARGET_BIT = 192 };
    const struct bridge_addresses gateways = bridge_ranges_gateways(t->ranges);
    const struct refusal_family *f = &families[family];
    char mac[sizeof("00:00:00:00:00:00")];
    uint8_t bytes[6];

    bridge_addresses_mac(&gateways, bytes);
    (void)snprintf(mac, sizeof(mac), "%02x:%02x:%02x:%02x:%02x:%02x", bytes[0], bytes[1], bytes[2], bytes[3], bytes[4],
                   bytes[5]);
    buf_printf(ret,
               "table bridge %s {\n"
               "\tchain refuse {\n"
               "\t\ttype filter hook prerouting priority -290; policy accept;\n"
               "\t\t%s daddr @%s ether daddr set %s meta pkttype set host\n",
               t->table, f->ip, f->set, mac);
    if (family == BRIDGE_IPV4)
        buf_printf(ret,
                   "\t\tarp operation request arp daddr ip @%s arp operation set reply"
                   " arp daddr ether set ether saddr arp saddr ether set %s"
                   " @nh,%d,32 set @nh,%d,32 @nh,%d,32 set @ll,%d,32 ether daddr set ether saddr\n",
                   f->set, mac, ARP_SENDER_BIT, ARP_TARGET_BIT, ARP_TARGET_BIT, MAC_SUFFIX_BIT);
    buf_puts(ret, "\t}\n}\n");
}

void bridge_refusal_rules(const struct bridge_rules *t, struct buf *ret)
{
    const size_t tables_len = count_tables(t);

    for (int family = 0; family < BRIDGE_FAMILIES && tables_len > 0; family++) {
        const struct refusal_family *f = &families[family];

        if (!bridge_ranges_have(t->ranges, family))
            continue;
        for (size_t i = 0; i < tables_len; i++) {
            buf_printf(ret, "add set %s %s %s { type %s; timeout %ds; }\n", tables[i].name, t->table, f->set, f->type,
                       BRIDGE_RELEASE_S);
            buf_printf(ret, "flush set %s %s %s\n", tables[i].name, t->table, f->set);
        }
        put_reject_rules(t, f, ret);
        if (!t->trusting)
            put_redirect_rules(t, family, ret);
    }
}

/* ---- Elements ---- */

/* An address of an earlier range may belong to another node by now. */
static bool address_is_changed(const struct bridge_rules *t, const struct ip_address *address,
                               enum refusal_change change)
{
    return change != REFUSAL_UNCHANGED && address->len && bridge_ranges_offset(t->ranges, address);
}

/* Deleting a missing element fails, so it is added first. */
void bridge_refusal_format(const struct bridge_rules *t, const struct bridge_addresses *addresses,
                           enum refusal_change change, struct buf *ret)
{
    for (int family = 0; family < BRIDGE_FAMILIES; family++) {
        const struct ip_address *address = &addresses->of[family];
        const char *set = families[family].set;

        if (!address_is_changed(t, address, change))
            continue;
        const char *text = IP_ADDRESS_TEXT(address);

        for (size_t i = 0; i < count_tables(t); i++) {
            buf_printf(ret, "add element %s %s %s { %s }\n", tables[i].name, t->table, set, text);
            if (change == REFUSAL_END)
                buf_printf(ret, "delete element %s %s %s { %s }\n", tables[i].name, t->table, set, text);
        }
    }
}

void bridge_refusal_elements(const struct bridge_rules *t, const struct bridge_addresses *addresses,
                             enum refusal_change change, struct nft_transaction *ret)
{
    for (int family = 0; family < BRIDGE_FAMILIES; family++) {
        const struct ip_address *address = &addresses->of[family];
        const struct nft_set_element element = { .key = address->bytes, .key_len = address->len };

        if (!address_is_changed(t, address, change))
            continue;
        for (size_t i = 0; i < count_tables(t); i++) {
            ret->family = tables[i].family;
            nft_transaction_add_element(ret, families[family].set, &element);
            if (change == REFUSAL_END)
                nft_transaction_delete_element(ret, families[family].set, &element);
        }
    }
}
