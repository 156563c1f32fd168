/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.c - the fixed part of the NetworkPolicy rules. Pure.
 *
 *   forward hook ─▶ check-egress  ─ the client is in @egress  ─▶ egress/NAMESPACE  ─▶ a rule's ports ─▶ accept or drop
 *                ─▶ check-ingress ─ the server is in @ingress ─▶ ingress/NAMESPACE ─▶ likewise
 *   input hook   ─▶ to-node       ─ the client is in @egress  ─▶ egress/NAMESPACE
 *
 * Both hooks come after DNAT and before SNAT, so they see the real client and the real server. Connections that the
 * node opens, such as probes, pass no check. On a virtual node, the two maps also have the pods of other nodes.
 *
 * Every packet is checked, and a reply is checked with its ends swapped. Accepting established connections would be
 * cheaper, but they would outlive a new policy, and a pod would inherit those of the last owner of its address.
 * policy/namespace.c explains the cache that keeps this cheap for a namespace with many rules.
 *
 * With fixed UDP ports at both ends, conntrack takes the server's own requests for replies, and they keep the entry
 * alive. A denied reply therefore swaps the roles of the two ends, as if the entry had expired.
 *
 * The inet hooks cannot see which port of the bridge receives a frame. The bridge table therefore delivers to an
 * isolated pod only what is sent to its own address, which excludes broadcast and multicast.
 */
#include "policy/kernel/rules.h"

#include "base/mem.h"
#include "network/policy.h"

#define ACCEPT_NEIGHBOUR_DISCOVERY "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept\n"
/* The conntrack mark of a flow with swapped roles. It is a whole value, because another program could set a bit. */
#define SWAPPED      "0x4f00004f"
#define IS_PLAIN_UDP "meta l4proto udp ct status & (snat | dnat) == 0"

const struct policy_family policy_families[] = { { "ip", "v4", 4 }, { "ip6", "v6", 16 }, { NULL, NULL, 0 } };
const char *const policy_direction_names[] = { [RT_INGRESS] = "ingress", [RT_EGRESS] = "egress" };
const char *const policy_class_prefixes[] = {
    [RT_POLICY_SMALL] = "", [RT_POLICY_MEDIUM] = "medium-", [RT_POLICY_LARGE] = "large-"
};
const char *const policy_denial_chains[RT_DIRECTION_NR][2] = {
    [RT_INGRESS] = { "denied-ingress", "denied-ingress-reply" },
    [RT_EGRESS] = { "denied-egress", "denied-egress-reply" },
};

struct packet_view policy_packet_view(enum rt_policy_direction direction, bool is_reply)
{
    const char *client = is_reply ? "daddr" : "saddr";
    const char *server = is_reply ? "saddr" : "daddr";
    const char *subject = direction == RT_INGRESS ? server : client;
    const char *peer = direction == RT_INGRESS ? client : server;

    return (struct packet_view){
        .subject = subject,
        .peer = peer,
        .client = client,
        .server = server,
        .server_port = is_reply ? "sport" : "dport",
    };
}

void policy_write_if_reply(const char *verdict, struct buf *out)
{
    buf_printf(out,
               "ct direction reply ct mark != " SWAPPED " %s\n"
               "ct mark " SWAPPED " ct direction original %s\n",
               verdict, verdict);
}

static void write_dispatch(enum rt_policy_direction direction, bool is_reply, struct buf *out)
{
    const char *subject = policy_packet_view(direction, is_reply).subject;

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (const struct policy_family *f = policy_families; f->header; f++)
            buf_printf(out, "%s %s vmap @%s%s-%s\n", f->header, subject, policy_class_prefixes[c],
                       policy_direction_names[direction], f->suffix);
}

/* Packets without a conntrack entry count as requests. A pod may always reach itself through a Service. */
static void write_forward_hook(enum rt_policy_direction direction, const char *bridge, struct buf *out)
{
    const char *name = policy_direction_names[direction];
    AUTO(free) char *replies = xasprintf("goto check-%s-replies", name);

    buf_printf(out, "chain check-%s-replies {\n", name);
    write_dispatch(direction, true, out);
    buf_printf(out,
               "}\nchain check-%s {\n"
               "type filter hook forward priority 0; policy accept;\n"
               "ct state related accept\n"
               "iifname \"%s\" oifname \"%s\" jump on-bridge\n",
               name, bridge, bridge);
    policy_write_if_reply(replies, out);
    write_dispatch(direction, false, out);
    buf_puts(out, "}\n");
}

/* The node's own packets are checked only to swap the roles. They have no input interface, and always pass.
 * A server's reply to an ephemeral port swaps nothing, or it would keep a forbidden client's session open. */
static void write_role_swap(const char *bridge, struct buf *out)
{
    buf_printf(out,
               "chain swap-roles {\n"
               "ct mark " SWAPPED " ct mark set 0 return\n"
               "ct mark 0 udp dport < 32768 ct mark set " SWAPPED "\n"
               "}\nchain denied-reply {\n" IS_PLAIN_UDP " jump swap-roles\n"
               "meta iif 0 accept\n"
               "goto " POLICY_DROP_CHAIN "\n"
               "}\nchain from-node {\n"
               "type filter hook output priority 0; policy accept;\n"
               "oifname != \"%s\" accept\n",
               bridge);
    policy_write_if_reply(IS_PLAIN_UDP " goto check-egress-replies", out);
    buf_puts(out, "}\n");
}

/* Each sender has its own limit, so that one pod's flood does not hide the packets of the others. */
static void write_log_rules(const char *prefix, uint16_t group, struct buf *out)
{
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out,
                   "meta iif != 0 update @logged-%s { %s saddr limit rate 1/second burst 5 packets } "
                   "limit rate 10/second burst 20 packets log prefix \"%s\" group %d\n",
                   f->suffix, f->header, prefix, group);
}

/* A namespace's chains are rewritten with each change of its policies, and so cannot hold a lasting counter. */
static void write_denials(uint16_t log_group, struct buf *out)
{
    for (const struct policy_family *f = policy_families; log_group && f->header; f++)
        buf_printf(out, "set logged-%s { type ip%s_addr; flags dynamic,timeout; timeout 10s; size 4096; }\n", f->suffix,
                   f->suffix);
    buf_puts(out, "chain " POLICY_DROP_CHAIN " {\ncounter drop\n}\n");
    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        for (size_t is_reply = 0; is_reply < 2; is_reply++) {
            const char *chain = policy_denial_chains[direction][is_reply];

            buf_printf(out, "chain %s {\n", chain);
            if (log_group)
                write_log_rules(chain, log_group, out);
            buf_printf(out, "goto %s\n}\n", is_reply ? "denied-reply" : POLICY_DROP_CHAIN);
        }
    }
}

void policy_rules_write_bridge(struct buf *out)
{
    buf_puts(out, "chain deliver {\ntype filter hook forward priority -200; policy accept;\n");
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        buf_printf(out, "oifname != @%sisolated ", policy_class_prefixes[c]);
    buf_puts(out, "accept\n");
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (const struct policy_family *f = policy_families; f->header; f++)
            buf_printf(out, "oifname . %s daddr @%saddresses-%s accept\n", f->header, policy_class_prefixes[c],
                       f->suffix);
    buf_puts(out, "ether type arp accept\n" ACCEPT_NEIGHBOUR_DISCOVERY "counter drop\n}\n");
}

/* Node ports have an earlier hook, and so come first, as they do on the other node. */
void policy_rules_write_translation(const char *bridge, struct buf *out)
{
    buf_printf(out,
               "chain to-host-port {\n"
               "type nat hook prerouting priority -100; policy accept;\n"
               "iifname != \"%s\" accept\n",
               bridge);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (const struct policy_family *f = policy_families; f->header; f++)
            buf_printf(out, "dnat %s to %s daddr . meta l4proto . th dport map @%shost-ports-%s\n", f->header,
                       f->header, policy_class_prefixes[c], f->suffix);
    buf_puts(out, "}\n");
}

void policy_rules_write_inet(const char *bridge, uint16_t log_group, struct buf *out)
{
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "set " POLICY_CHANGED_SET "-%s { type ip%s_addr; flags timeout; timeout %ds; }\n", f->suffix,
                   f->suffix, POLICY_CHANGED_SECONDS);
    buf_puts(out, "chain on-bridge {\n" ACCEPT_NEIGHBOUR_DISCOVERY);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (const struct policy_family *f = policy_families; f->header; f++)
            buf_printf(out, "%s saddr . %s daddr @%shairpin-%s accept\n", f->header, f->header,
                       policy_class_prefixes[c], f->suffix);
    buf_puts(out, "}\n");
    write_forward_hook(RT_EGRESS, bridge, out);
    write_forward_hook(RT_INGRESS, bridge, out);
    write_role_swap(bridge, out);
    write_denials(log_group, out);
    buf_printf(out,
               "chain " POLICY_WATCHED_CHAIN " {\n"
               "type filter hook input priority %d; policy accept;\n"
               "iifname != \"%s\" accept\n"
               "ct state related accept\n" ACCEPT_NEIGHBOUR_DISCOVERY,
               RT_POLICY_INPUT_PRIORITY, bridge);
    policy_write_if_reply("accept", out);
    write_dispatch(RT_EGRESS, false, out);
    buf_puts(out, "}\n");
}
