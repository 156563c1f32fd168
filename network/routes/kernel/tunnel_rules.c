/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The MSS is clamped in both directions, so one end of a tunnel suffices. That covers what the MTU of a pod's route
 * cannot: a client that gets no ICMP, a pod with its own routes or network stack, and IPv6 through a tunnel that
 * carries less than IPv6's minimum.
 *
 * The guard looks at the interface that a packet really takes, after a Service has changed its destination. No route of
 * another program can therefore bypass it. The cluster's range may be a guess, so it does not apply to the node's own
 * connections, which a wrong guess would cut off.
 */
#include "routes/kernel/tunnel_rules.h"

#include "base/mem.h"
#include "base/str.h"
#include "network/wireguard.h"

static const struct tunnel_words {
    const char *ip, *nfproto, *suffix;
    unsigned headers; /* of IP and TCP */
} tunnel_words[RT_ROUTE_FAMILY_NR] = {
    [RT_ROUTE_IPV4] = { "ip", "ipv4", "", 40 },
    [RT_ROUTE_IPV6] = { "ip6", "ipv6", "6", 60 },
};

void tunnel_rules_clamp(const struct rt_tunnel_rules *rules, struct buf *ret)
{
    if (!rules->mtu[RT_ROUTE_IPV4] && !rules->mtu[RT_ROUTE_IPV6])
        return;
    buf_puts(ret, "\tchain clamp {\n");
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct tunnel_words *w = &tunnel_words[f];

        if (rules->mtu[f] <= w->headers)
            continue;
        const unsigned mss = rules->mtu[f] - w->headers;

        buf_printf(ret, "\t\tmeta nfproto %s tcp option maxseg size > %u tcp option maxseg size set %u\n", w->nfproto,
                   mss, mss);
    }
    buf_puts(ret, "\t}\n"
                  "\tchain clamp_prerouting {\n"
                  "\t\ttype filter hook prerouting priority -150; policy accept;\n"
                  "\t\tiifname \"flannel*\" tcp flags & syn != 0 goto clamp\n"
                  "\t}\n"
                  "\tchain clamp_postrouting {\n"
                  "\t\ttype filter hook postrouting priority -150; policy accept;\n"
                  "\t\toifname \"flannel*\" tcp flags & syn != 0 goto clamp\n"
                  "\t}\n");
}

const char *tunnel_rules_sender_chain(enum rt_route_family family)
{
    return family == RT_ROUTE_IPV4 ? "vxlan_input" : "vxlan_input6";
}

/* The sets have no intervals, which every later run of nft on the machine would read. */
void tunnel_rules_senders(const struct rt_tunnel_rules *rules, struct buf *ret)
{
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct tunnel_words *w = &tunnel_words[f];
        bool any = false;

        if (!rules->vxlan_port[f])
            continue;
        buf_printf(ret, "\tset nodes%s { type %s_addr;", w->suffix, w->nfproto);
        for (size_t i = 0; i < rules->senders.len; i++) {
            const struct cidr *c = &rules->senders.items[i];
            const struct ip_address address = ip_address_from_bytes(c->address, c->address_len);

            if (rt_route_family_of(c->address_len) != f)
                continue;
            buf_printf(ret, "%s%s", any ? ", " : " elements = { ", IP_ADDRESS_TEXT(&address));
            any = true;
        }
        buf_puts(ret, any ? " }; }\n" : " }\n");
        buf_printf(ret,
                   "\tchain %s {\n"
                   "\t\ttype filter hook input priority 0; policy accept;\n"
                   "\t\tudp dport %u %s saddr != @nodes%s counter drop\n"
                   "\t}\n",
                   tunnel_rules_sender_chain(f), rules->vxlan_port[f], w->ip, w->suffix);
    }
}

static void put_cidr_sets(const char *name, const struct rt_cidrs *cidrs, struct buf *ret)
{
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct tunnel_words *w = &tunnel_words[f];
        bool any = false;

        buf_printf(ret, "\tset %s%s { type %s_addr; flags interval; auto-merge;", name, w->suffix, w->nfproto);
        for (size_t i = 0; i < cidrs->len; i++) {
            const struct cidr *c = &cidrs->items[i];
            const struct ip_address network = ip_address_from_bytes(c->address, c->address_len);

            if (rt_route_family_of(c->address_len) != f)
                continue;
            buf_printf(ret, "%s%s/%u", any ? ", " : " elements = { ", IP_ADDRESS_TEXT(&network), c->prefix_len);
            any = true;
        }
        buf_puts(ret, any ? " }; }\n" : " }\n");
    }
}

/* Appends a rule for each family. field: "saddr" or "daddr", with an operator if it needs one. */
static void put_guard_drops(const char *match, const char *field, const char *set, struct buf *ret)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        buf_printf(ret, "\t\t%s %s %s @%s%s counter drop\n", match, tunnel_words[f].ip, field, set,
                   tunnel_words[f].suffix);
}

/* The bridge does not masquerade towards routed networks, but a node in one drops the address of a pod. */
static void put_machine_masquerading(const struct rt_cidrs *machines, const char *from_pod, struct buf *ret)
{
    put_cidr_sets("machines", machines, ret);
    buf_puts(ret, "\tchain to_machines {\n\t\ttype nat hook postrouting priority 101; policy accept;\n");
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        buf_printf(ret, "\t\t%s %s daddr @machines%s masquerade fully-random\n", from_pod, tunnel_words[f].ip,
                   tunnel_words[f].suffix);
    buf_puts(ret, "\t}\n");
}

void tunnel_rules_guard(const struct rt_tunnel_rules *rules, const char *bridge, struct buf *ret)
{
    AUTO(free) char *from_pod = xasprintf("iifname \"%s\" oifname != @trusted", bridge);
    AUTO(free)
    char *to_pod = xasprintf("oifname \"%s\" iifname != @trusted ct state new ct status & dnat == 0", bridge);

    buf_printf(ret,
               "\tset trusted { type ifname; elements = { \"lo\", \"%s\", \"" RT_WIREGUARD_LINK
               "\", \"" RT_WIREGUARD_LINK_IPV6 "\" }; }\n",
               bridge);
    put_cidr_sets("peers", &rules->peers, ret);
    put_cidr_sets("cluster", &rules->cluster, ret);
    put_cidr_sets("routed", &rules->routed, ret);

    buf_puts(ret, "\tchain guard_prerouting {\n\t\ttype filter hook prerouting priority -300; policy accept;\n");
    put_guard_drops("iifname != @trusted", "saddr", "peers", ret);

    /* A node without encryption may masquerade its pods, which would then get their replies in clear. */
    buf_puts(ret, "\t}\n\tchain guard_forward {\n\t\ttype filter hook forward priority 0; policy accept;\n");
    put_guard_drops(from_pod, "daddr", "cluster", ret);
    put_guard_drops(to_pod, "saddr !=", "routed", ret);

    buf_puts(ret, "\t}\n\tchain " TUNNEL_GUARD_CHAIN " {\n"
                  "\t\ttype filter hook postrouting priority 300; policy accept;\n");
    put_guard_drops("oifname != @trusted", "daddr", "peers", ret);
    put_guard_drops("oifname != @trusted ct status dnat", "daddr", "cluster", ret);
    buf_puts(ret, "\t}\n");
    if (rules->routed.len)
        put_machine_masquerading(&rules->machines, from_pod, ret);
}
