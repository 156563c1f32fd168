/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A packet's path through the inet table:
 *
 *   outside or pod → host port    prerouting: the destination is local → hostports → dnat
 *   node → host port              output: the same. From 127.0.0.1, which needs route_localnet, it is masqueraded.
 *   pod → host port → pod         The reply could bypass conntrack on the bridge, so the packet is marked (bit 13, as
 *                                 CNI's portmap does) and masqueraded.
 *   pod → pod, peer or            The source stays, also if a Service has led there.
 *         non-masquerade CIDR
 *   pod → anywhere else           It is masqueraded.
 *
 * route_localnet would expose the node's loopback, so "guard" drops the pods' packets from and to 127.0.0.0/8.
 *
 * The bridge table sees the ports of all our bridges, because matching a bridge's name needs NFT_BRIDGE_META. A port
 * accepts only its pod's MAC address, which ends with the IPv4 address. "owners" compares the two byte by byte, so an
 * IPv4 pod starts without a change of the table. IPv6 addresses do not fit there, and are elements of a set.
 */
#include "pods/bridge/rules.h"

#include "base/mem.h"
#include "base/str.h"
#include "pods/bridge/refusal.h"
#include "services/kernel/rules.h"

enum { HOST_PORT_MARK = 0x2000 };

static const struct family_words {
    const char *ip, *nfproto, *suffix, *multicast;
} family_words[BRIDGE_FAMILIES] = {
    [BRIDGE_IPV4] = { "ip", "ipv4", "", "224.0.0.0/4" },
    [BRIDGE_IPV6] = { "ip6", "ipv6", "6", "ff00::/8" },
};

/* ---- elements ---- */

static void put_host_port(const struct bridge_rules *t, const struct bridge_mapping *m, bool add, struct buf *ret)
{
    const char *verb = add ? "add" : "delete";
    const char *set = m->wildcard ? "hostports" : "hostports_at";
    buf_printf(ret, "%s element inet %s %s%s { %s . ", verb, t->table, set, family_words[m->family].suffix,
               service_protocol_name(m->protocol));
    if (!m->wildcard)
        buf_printf(ret, "%s . ", IP_ADDRESS_TEXT(&m->host.address));
    buf_printf(ret, "%u", m->host.port);
    if (add)
        buf_printf(ret, " : %s . %u", IP_ADDRESS_TEXT(&m->pod.address), m->pod.port);
    buf_puts(ret, " }\n");
}

void bridge_rules_pod(const struct bridge_rules *t, const struct bridge_pod *pod, bool add, struct buf *ret)
{
    const char *verb = add ? "add" : "delete", *link = pod->record->link;
    struct bridge_mapping m;

    for (size_t i = 0; bridge_pod_next_mapping(pod, &i, &m);)
        put_host_port(t, &m, add, ret);
    if (t->trusting || !link || !pod->addresses.of[BRIDGE_IPV6].len)
        return;
    const struct ip_address link_local = bridge_addresses_link_local(&pod->addresses);
    buf_printf(ret, "%s element bridge %s ports6 { \"%s\" }\n", verb, t->table, link);
    buf_printf(ret, "%s element bridge %s sources6 { \"%s\" . %s, \"%s\" . %s }\n", verb, t->table, link,
               IP_ADDRESS_TEXT(&pod->addresses.of[BRIDGE_IPV6]), link, IP_ADDRESS_TEXT(&link_local));
}

/* Replaces the elements of an interval set. */
static void put_intervals(const struct bridge_rules *t, const char *set, int family,
                          const struct bridge_intervals *intervals, struct buf *ret)
{
    const char *suffix = family_words[family].suffix;
    bool any = false;

    buf_printf(ret, "flush set inet %s %s%s\n", t->table, set, suffix);
    for (size_t i = 0; i < intervals->len; i++) {
        const struct bridge_interval *interval = &intervals->items[i];
        if (bridge_family(interval->first.len) != family)
            continue;
        if (any)
            buf_puts(ret, ", ");
        else
            buf_printf(ret, "add element inet %s %s%s { ", t->table, set, suffix);
        any = true;
        buf_puts(ret, IP_ADDRESS_TEXT(&interval->first));
        if (ip_address_compare(&interval->first, &interval->last) != 0)
            buf_printf(ret, "-%s", IP_ADDRESS_TEXT(&interval->last));
    }
    if (any)
        buf_puts(ret, " }\n");
}

void bridge_rules_peers(const struct bridge_rules *t, struct buf *ret)
{
    for (int f = 0; f < BRIDGE_FAMILIES && t->peers.items; f++)
        if (bridge_ranges_have(t->ranges, f))
            put_intervals(t, "unmasqueraded", f, &t->peers, ret);
    if (t->serves && t->tunnel_port >= 0)
        buf_printf(ret, "flush set inet %s tunnel_ports\n", t->table);
    if (t->serves && t->tunnel_port > 0)
        buf_printf(ret, "add element inet %s tunnel_ports { %d }\n", t->table, t->tunnel_port);
}

/* ---- the inet table ---- */

/* Lists a family's range and the pods outside it, each followed by a comma. */
static void put_pod_sources(const struct bridge_rules *t, int family, struct buf *ret)
{
    const struct bridge_range *range = &t->ranges->of[family];

    if (range->network.len)
        buf_printf(ret, "%s/%u, ", IP_ADDRESS_TEXT(&range->network), range->prefix_len);
    for (size_t i = 0; i < t->pods_len; i++) {
        const struct ip_address *a = &t->pods[i].addresses.of[family];
        if (a->len && !bridge_ranges_offset(t->ranges, a))
            buf_printf(ret, "%s, ", IP_ADDRESS_TEXT(a));
    }
}

static void put_bridge_hooks(const struct bridge_rules *t, struct buf *ret)
{
    /* Deleting or flushing a missing table fails, so it is created first. */
    buf_printf(ret, "table inet %s\n%s table inet %s\n", t->table, t->in_place ? "flush" : "delete", t->table);
    buf_printf(ret,
               "table inet %s {\n"
               "\tchain hostports { }\n"
               "\tchain prerouting { type nat hook prerouting priority -100; policy accept; }\n"
               "\tchain output { type nat hook output priority -100; policy accept; }\n"
               "\tchain postrouting { type nat hook postrouting priority 100; policy accept; }\n"
               "\tchain guard { type filter hook prerouting priority -300; policy accept; }\n"
               "\tchain untranslated { type filter hook forward priority 0; policy accept; }\n"
               "}\n"
               "table inet %s {\n"
               "\tchain prerouting { ip daddr 127.0.0.0/8 return; fib daddr type local jump hostports; }\n"
               "\tchain output { fib daddr type local jump hostports; }\n"
               "\tchain postrouting { ip saddr 127.0.0.0/8 oifname \"%s\" masquerade; }\n"
               "\tchain guard {\n"
               "\t\tiifname \"%s\" ip daddr 127.0.0.0/8 drop\n"
               "\t\tiifname \"%s\" ip saddr 127.0.0.0/8 drop\n"
               "\t}\n"
               "}\n",
               t->table, t->table, t->bridge, t->bridge, t->bridge);
}

/* The last rule unmarks a packet that is for no host port, because it may still be for a Service's node port. */
static void put_host_port_rules(const struct bridge_rules *t, int family, const char *pods, struct buf *ret)
{
    const struct family_words *w = &family_words[family];

    buf_printf(ret,
               "table inet %s {\n"
               "\tmap hostports%s { type inet_proto . inet_service : %s_addr . inet_service; }\n"
               "\tmap hostports_at%s { type inet_proto . %s_addr . inet_service : %s_addr . inet_service; }\n"
               "\tchain hostports {\n",
               t->table, w->suffix, w->nfproto, w->suffix, w->nfproto, w->nfproto);
    if (family == BRIDGE_IPV6) /* IPv6 has no route_localnet. A client that is refused at once tries 127.0.0.1 next. */
        buf_puts(ret, "\t\tip6 saddr ::1 return\n");
    buf_printf(ret, "\t\t%s saddr { %s} meta mark set meta mark | %#x\n", w->ip, pods, HOST_PORT_MARK);
    buf_printf(ret, "\t\tdnat %s to meta l4proto . %s daddr . th dport map @hostports_at%s\n", w->ip, w->ip, w->suffix);
    buf_printf(ret, "\t\tmeta nfproto %s dnat %s to meta l4proto . th dport map @hostports%s\n", w->nfproto, w->ip,
               w->suffix);
    buf_printf(ret, "\t\t%s saddr { %s} meta mark set meta mark ^ %#x\n\t}\n}\n", w->ip, pods, HOST_PORT_MARK);
    buf_printf(ret, "flush map inet %s hostports%s\nflush map inet %s hostports_at%s\n", t->table, w->suffix, t->table,
               w->suffix);
}

/* Pods of earlier ranges are always masqueraded, because nobody has a route to them. */
static void put_masquerade_rules(const struct bridge_rules *t, int family, const char *pods, struct buf *ret)
{
    static const char *const exempt_sets[] = { "unmasqueraded", "non_masquerade_cidrs" };
    const struct family_words *w = &family_words[family];
    const struct bridge_range *range = &t->ranges->of[family];

    buf_printf(ret, "table inet %s {\n", t->table);
    for (size_t i = 0; i < ARRAY_LEN(exempt_sets); i++)
        buf_printf(ret, "\tset %s%s { type %s_addr; flags interval; }\n", exempt_sets[i], w->suffix, w->nfproto);
    buf_puts(ret, "\tchain postrouting {\n");
    for (size_t i = 0; i < ARRAY_LEN(exempt_sets) && range->network.len; i++)
        buf_printf(ret, "\t\t%s saddr %s/%u oifname != \"%s\" %s daddr @%s%s accept\n", w->ip,
                   IP_ADDRESS_TEXT(&range->network), range->prefix_len, t->bridge, w->ip, exempt_sets[i], w->suffix);
    if (t->serves) /* The reply to any other source would not come back through the tunnel. */
        buf_printf(ret, "\t\toifname \"flannel*\" %s saddr != { %s} masquerade fully-random\n", w->ip, pods);
    buf_printf(ret, "\t\t%s saddr { %s} meta mark & %#x != 0 ct status dnat masquerade\n", w->ip, pods, HOST_PORT_MARK);
    buf_printf(ret, "\t\t%s saddr { %s} %s daddr != { %s%s } oifname != \"%s\" masquerade fully-random\n\t}\n}\n",
               w->ip, pods, w->ip, pods, w->multicast, t->bridge);
    /* NAT skips packets that belong to no connection, such as a late FIN. They would leave with the pod's address. */
    buf_printf(ret, "add rule inet %s untranslated ct state invalid meta l4proto tcp iifname \"%s\" oifname != \"%s\"",
               t->table, t->bridge, t->bridge);
    for (size_t i = 0; i < ARRAY_LEN(exempt_sets); i++)
        buf_printf(ret, " %s daddr != @%s%s", w->ip, exempt_sets[i], w->suffix);
    buf_puts(ret, " drop\n");
    put_intervals(t, "non_masquerade_cidrs", family, &t->non_masquerade, ret);
}

/* A pod's own VXLAN packet could carry any source address into a node's tunnel. */
static void put_tunnel_guard(const struct bridge_rules *t, struct buf *ret)
{
    static const char *const hooks[] = { "input", "forward" };

    buf_printf(ret, "table inet %s {\n\tset tunnel_ports { type inet_service; }\n", t->table);
    for (size_t i = 0; i < ARRAY_LEN(hooks); i++)
        buf_printf(ret,
                   "\tchain tunnel_%s {\n"
                   "\t\ttype filter hook %s priority 0; policy accept;\n"
                   "\t\tudp dport @tunnel_ports iifname \"%s\" oifname != \"%s\" drop\n"
                   "\t}\n",
                   hooks[i], hooks[i], t->bridge, t->bridge);
    buf_puts(ret, "}\n");
}

/* Other machines reach a guest's pods only by their host ports. Other bridges are guarded by their owners. */
static void put_guest_rules(const struct bridge_rules *t, struct buf *ret)
{
    buf_printf(ret,
               "table inet %s {\n"
               "\tchain forward {\n"
               "\t\ttype filter hook forward priority 0; policy accept;\n"
               "\t\tiifname != \"%s\" oifname \"%s\" ct state new ct status & dnat == 0 drop\n",
               t->table, t->bridge, t->bridge);
    if (t->restricts_forwarding[BRIDGE_IPV4] || t->restricts_forwarding[BRIDGE_IPV6])
        buf_puts(ret, "\t\tmeta iifkind \"bridge\" accept\n\t\tmeta oifkind \"bridge\" accept\n"
                      "\t\tct status dnat ct mark & " SERVICE_TRANSIT_MARK " != 0 accept\n");
    for (int f = 0; f < BRIDGE_FAMILIES; f++)
        if (t->restricts_forwarding[f])
            buf_printf(ret, "\t\tmeta nfproto %s drop\n", family_words[f].nfproto);
    buf_puts(ret, "\t}\n}\n");
}

/* ---- the bridge table ---- */

static void put_drop_unless_equal(const char *match, int network_bit, const char *header, int bit, int bits,
                                  struct buf *ret)
{
    for (int i = 0; i < bits; i += 8)
        buf_printf(ret, "\t\t%s@%s,%d,8 . @nh,%d,8 != @same drop\n", match, header, bit + i, network_bit + i);
}

/* Policies do not know link-local addresses, so those are only for neighbour discovery. A pod may advertise only the
 * address that it sends from. */
static void put_ipv6_owners(struct buf *ret)
{
    enum { IPV6_SOURCE_BIT = 64, TARGET_BIT = 64 };

    buf_puts(ret, "\tset ports6 { type ifname; }\n"
                  "\tset sources6 { type ifname . ipv6_addr; }\n"
                  "\tchain advertisement {\n");
    put_drop_unless_equal("", IPV6_SOURCE_BIT, "th", TARGET_BIT, 128, ret);
    buf_puts(ret, "\t}\n"
                  "\tchain owners6 {\n"
                  "\t\tiifname . ip6 saddr != @sources6 drop\n"
                  "\t\ticmpv6 type nd-neighbor-solicit accept\n"
                  "\t\ticmpv6 type nd-neighbor-advert goto advertisement\n"
                  "\t\ticmpv6 type { nd-router-advert, nd-redirect } drop\n"
                  "\t\tip6 saddr fe80::/10 drop\n"
                  "\t\tip6 daddr fe80::/10 drop\n"
                  "\t}\n");
}

/* Other EtherTypes would bypass these checks and the inet hooks: Linux accepts IP packets behind a tag of VLAN 0. An
 * ARP probe has no sender address yet. */
static void put_owners(const struct bridge_rules *t, bool has_ipv6, struct buf *ret)
{
    enum { MAC_SUFFIX_BIT = 64, IPV4_SOURCE_BIT = 96, ARP_SENDER_BIT = 112 };

    buf_printf(ret,
               "table bridge %s\ndelete table bridge %s\ntable bridge %s {\n"
               "\tset same { ",
               t->table, t->table, t->table);
    service_rules_format_equal_bytes(ret);
    buf_puts(ret, " }\n");
    if (has_ipv6)
        put_ipv6_owners(ret);
    buf_puts(ret, "\tchain owners {\n"
                  "\t\ttype filter hook prerouting priority -300; policy accept;\n"
                  "\t\tiifname != \"" RT_NETWORK_LINK_PREFIX "*\" accept\n");
    if (has_ipv6)
        buf_puts(ret, "\t\tether type ip6 iifname @ports6 goto owners6\n");
    buf_printf(ret,
               "\t\tether type ip6 iifgroup { %d, %d } accept\n"
               "\t\tiifgroup %d drop\n"
               "\t\tether type != { ip, arp } drop\n"
               "\t\tarp saddr ip 0.0.0.0 accept\n",
               BRIDGE_PORT_GROUP_IPV6, BRIDGE_PORT_GROUP_DUAL_STACK, BRIDGE_PORT_GROUP_IPV6);
    put_drop_unless_equal("ether type ip ", IPV4_SOURCE_BIT, "ll", MAC_SUFFIX_BIT, 32, ret);
    put_drop_unless_equal("ether type arp ", ARP_SENDER_BIT, "ll", MAC_SUFFIX_BIT, 32, ret);
    buf_puts(ret, "\t}\n}\n");
}

void bridge_rules_replace(const struct bridge_rules *t, struct buf *ret)
{
    bool has_ipv6 = false;

    put_bridge_hooks(t, ret);
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        AUTO(buf_done) struct buf pods = BUF_TEXT;
        put_pod_sources(t, f, &pods);
        if (pods.len == 0)
            continue;
        has_ipv6 = f == BRIDGE_IPV6;
        put_host_port_rules(t, f, buf_str(&pods), ret);
        put_masquerade_rules(t, f, buf_str(&pods), ret);
    }
    if (t->serves)
        put_tunnel_guard(t, ret);
    if (t->guest)
        put_guest_rules(t, ret);
    if (!t->trusting)
        put_owners(t, has_ipv6, ret);
    bridge_refusal_rules(t, ret);
    bridge_rules_peers(t, ret);
    for (size_t i = 0; i < t->pods_len; i++)
        bridge_rules_pod(t, &t->pods[i], true, ret);
}
