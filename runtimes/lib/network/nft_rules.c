/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a packet finds its way (priorities as in linux/netfilter_ipv4.h):
 *
 *   from outside or a pod to a host port   prerouting: the destination is local → hostports → dnat
 *   from the node to a host port           output: the same; from 127.0.0.1 the source becomes the bridge's address
 *                                          (needs route_localnet on the bridge)
 *   pod → host port → pod                  the answer would bypass us on the bridge: marked on the way in (the packet
 *                                          alone, bit 13, as CNI's portmap does), then its source is exchanged
 *   pod → the set "unmasqueraded"          the source stays, also if a Service's address has led there
 *   pod → anywhere else                    the source becomes the node's address
 *
 * route_localnet would let pods reach the node's loopback, and send from its addresses: "guard" drops packets from the
 * bridge that claim 127.0.0.0/8, before conntrack can turn answers back.
 *
 * Pods cannot spoof addresses: a pod's port accepts only its own hardware address (bridge.c), which ends with its
 * IP address; "owners", before the bridge, compares the two byte by byte, so it needs no change when pods come and go.
 *
 * "forward" is for a guest alone: other machines reach pods only by their host ports, and where the machine did not
 * forward before, it does so for our bridges only.
 */
#include "nft_rules.h"

#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "bridge_link.h"

#define MARK "0x2000"

static const char *const protocols[] = { [RT_TCP] = "tcp", [RT_UDP] = "udp", [RT_SCTP] = "sctp" };

bool nft_rules_for_all_addresses(const struct network_port *p)
{
    return str_empty(p->host_ip) || str_eq(p->host_ip, "0.0.0.0") || str_eq(p->host_ip, "::");
}

int nft_rules_check(const struct network_port *p, struct err *err)
{
    uint32_t address;
    int r = network_port_check(p, err);
    if (r < 0)
        return r;
    if (!nft_rules_for_all_addresses(p) && address_parse(p->host_ip, &address) < 0)
        return err_set(err, -ENOTSUP,
                       "host port %d: hostIP \"%.64s\" is not an IPv4 address, which the built-in bridge needs",
                       p->host_port, p->host_ip);
    return 0;
}

bool nft_rules_clash(const struct network_port *a, const struct network_port *b)
{
    if (a->protocol != b->protocol || a->host_port != b->host_port)
        return false;
    return nft_rules_for_all_addresses(a) || nft_rules_for_all_addresses(b) || str_eq(a->host_ip, b->host_ip);
}

static void add_element(const struct nft_host_port *hp, bool with_value, struct buf *ret)
{
    const struct network_port *p = hp->port;
    char address[ADDRESS_TEXT_BYTES];
    buf_printf(ret, "%s . ", protocols[p->protocol]);
    if (!nft_rules_for_all_addresses(p))
        buf_printf(ret, "%s . ", p->host_ip);
    buf_printf(ret, "%d", p->host_port);
    address_text(hp->address, address);
    if (with_value)
        buf_printf(ret, " : %s . %d", address, p->container_port);
}

static void add_map(const struct nft_table *t, const char *name, const char *key_type, bool all, struct buf *ret)
{
    const char *sep = "\t\telements = {\n\t\t\t";
    buf_printf(ret, "\tmap %s {\n\t\ttype %s : ipv4_addr . inet_service\n", name, key_type);
    for (size_t i = 0; i < t->ports_len; i++) {
        if (nft_rules_for_all_addresses(t->ports[i].port) != all)
            continue;
        buf_puts(ret, sep);
        add_element(&t->ports[i], true, ret);
        sep = ",\n\t\t\t";
    }
    buf_puts(ret, sep[0] == ',' ? "\n\t\t}\n\t}\n" : "\t}\n");
}

/* Other bridges are guarded by their owners: a container engine beside us needs forwarding, too. */
static void add_forward(const struct nft_table *t, struct buf *ret)
{
    buf_printf(ret,
               "table inet %s {\n"
               "\tchain forward {\n"
               "\t\ttype filter hook forward priority 0; policy accept;\n"
               "\t\tiifname != \"%s\" oifname \"%s\" ct state new ct status & dnat == 0 drop\n",
               t->table, t->bridge, t->bridge);
    if (!t->router)
        buf_puts(ret, "\t\tmeta iifkind \"bridge\" accept\n"
                      "\t\tmeta oifkind \"bridge\" accept\n"
                      "\t\tdrop\n");
    buf_puts(ret, "\t}\n}\n");
}

/* Pairs of equal bytes; then, for each byte of the address of an IP packet and of the sender in ARP, whether it is the
 * one of the frame's source. A sender that probes whether an address is free has none yet. */
static void add_owners(const struct nft_table *t, struct buf *ret)
{
    static const struct {
        const char *type;
        int sender_bit;
    } protocols_of_senders[] = { { "ip", 96 }, { "arp", 112 } };

    buf_printf(ret,
               "table bridge %s\ndelete table bridge %s\ntable bridge %s {\n"
               "\tset same { typeof ip ttl . ip ttl; elements = { ",
               t->table, t->table, t->table);
    for (int i = 0; i <= UINT8_MAX; i++)
        buf_printf(ret, "%s%d . %d", i ? ", " : "", i, i);
    buf_puts(ret, " }; }\n\tchain owners {\n"
                  "\t\ttype filter hook prerouting priority -300; policy accept;\n"
                  "\t\tiifname != \"" RT_NETWORK_LINK_PREFIX "*\" accept\n"
                  "\t\tarp saddr ip 0.0.0.0 accept\n");
    for (size_t i = 0; i < ARRAY_LEN(protocols_of_senders); i++)
        for (int bit = 0; bit < 32; bit += 8)
            buf_printf(ret, "\t\tether type %s @ll,%d,8 . @nh,%d,8 != @same drop\n", protocols_of_senders[i].type,
                       64 + bit, protocols_of_senders[i].sender_bit + bit);
    buf_puts(ret, "\t}\n}\n");
}

/* The rule is inserted first, because the other rules of the chain masquerade. Pods of older ranges have no route. */
static void add_unmasqueraded(const struct nft_table *t, struct buf *ret)
{
    char address[ADDRESS_TEXT_BYTES];

    buf_printf(ret, "table inet %s {\n\tset unmasqueraded { type ipv4_addr; flags interval; auto-merge; elements = { ",
               t->table);
    for (size_t i = 0; i < t->unmasqueraded_len; i++) {
        address_text(t->unmasqueraded[i].network, address);
        buf_printf(ret, "%s%s/%u", i ? ", " : "", address, t->unmasqueraded[i].prefix_len);
    }
    address_text(t->range->network, address);
    buf_printf(ret,
               " }; }\n}\n"
               "insert rule inet %s postrouting ip saddr %s/%u oifname != \"%s\" ip daddr @unmasqueraded accept\n",
               t->table, address, t->range->prefix_len, t->bridge);
}

int nft_rules_replace(const struct nft_table *t, struct buf *ret)
{
    AUTO(buf_done) struct buf all = BUF_TEXT; /* "10.85.0.0/16", and behind it the strays */
    char address[ADDRESS_TEXT_BYTES];
    address_text(t->range->network, address);
    buf_printf(&all, "%s/%u", address, t->range->prefix_len);
    for (size_t i = 0; i < t->strays_len; i++) {
        address_text(t->strays[i], address);
        buf_printf(&all, ", %s", address);
    }
    AUTO(free) char *pods = xasprintf(t->strays_len ? "{ %s }" : "%s", buf_str(&all));
    /* deleting a missing table fails, so it is made first */
    buf_printf(ret, "table inet %s\ndelete table inet %s\n", t->table, t->table);
    buf_printf(ret, "table inet %s {\n", t->table);
    add_map(t, "hostports", "inet_proto . inet_service", true, ret);
    add_map(t, "hostports_at", "inet_proto . ipv4_addr . inet_service", false, ret);
    buf_printf(ret,
               "\tchain hostports {\n"
               "\t\tip saddr %s meta mark set meta mark | " MARK "\n"
               "\t\tdnat ip to meta l4proto . ip daddr . th dport map @hostports_at\n"
               "\t\tdnat ip to meta l4proto . th dport map @hostports\n"
               "\t}\n"
               "\tchain prerouting {\n"
               "\t\ttype nat hook prerouting priority -100; policy accept;\n"
               "\t\tfib daddr type local jump hostports\n"
               "\t}\n"
               "\tchain output {\n"
               "\t\ttype nat hook output priority -100; policy accept;\n"
               "\t\tfib daddr type local jump hostports\n"
               "\t}\n",
               pods);
    buf_printf(ret,
               "\tchain guard {\n"
               "\t\ttype filter hook prerouting priority -300; policy accept;\n"
               "\t\tiifname \"%s\" ip daddr 127.0.0.0/8 drop\n"
               "\t\tiifname \"%s\" ip saddr 127.0.0.0/8 drop\n"
               "\t}\n"
               "\tchain postrouting {\n"
               "\t\ttype nat hook postrouting priority 100; policy accept;\n"
               "\t\tip saddr 127.0.0.0/8 oifname \"%s\" masquerade\n"
               "\t\tip saddr %s meta mark & " MARK " == " MARK " ct status dnat masquerade\n"
               "\t\tip saddr %s ip daddr != { %s, 224.0.0.0/4 } oifname != \"%s\" masquerade\n"
               "\t}\n}\n",
               t->bridge, t->bridge, t->bridge, pods, pods, buf_str(&all), t->bridge);
    if (t->unmasqueraded_len > 0)
        add_unmasqueraded(t, ret);
    if (!t->trusting)
        add_owners(t, ret);
    if (t->guest)
        add_forward(t, ret);
    return buf_too_large(ret) ? -E2BIG : 0;
}

int nft_rules_elements(const struct nft_table *t, bool add, struct buf *ret)
{
    for (size_t i = 0; i < t->ports_len; i++) {
        buf_printf(ret, "%s element inet %s %s { ", add ? "add" : "delete", t->table,
                   nft_rules_for_all_addresses(t->ports[i].port) ? "hostports" : "hostports_at");
        add_element(&t->ports[i], add, ret);
        buf_puts(ret, " }\n");
    }
    return buf_too_large(ret) ? -E2BIG : 0;
}
