/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_rules.c - the text of the NetworkPolicy rules. Pure.
 *
 *   forward hook ─▶ check-egress  ─ the client is in @egress  ─▶ egress/NAMESPACE  ─▶ a rule's ports ─▶ accept or drop
 *                ─▶ check-ingress ─ the server is in @ingress ─▶ ingress/NAMESPACE ─▶ likewise
 *   input hook   ─▶ to-node       ─ the client is in @egress  ─▶ egress/NAMESPACE
 *
 * Both hooks come after DNAT and before SNAT, so they see the real client and the real server. Connections that the
 * node opens, such as probes, pass no check.
 *
 * Every packet is checked, and a reply is checked with its ends swapped. Accepting established connections would be
 * cheaper, but they would outlive a new policy, and a pod would inherit those of the last owner of its address.
 *
 * With fixed UDP ports at both ends, conntrack takes the server's own requests for replies, and they keep the entry
 * alive. A denied reply therefore swaps the roles of the two ends, as if the entry had expired.
 *
 * The inet hooks cannot see which port of the bridge receives a frame. The bridge table therefore delivers to an
 * isolated pod only what is sent to its own address, which excludes broadcast and multicast.
 */
#include <ctype.h>

#include "base/mem.h"
#include "base/str.h"
#include "network/policy.h"
#include "policy_internal.h"
#include "service_elements.h"

#define ACCEPT_NEIGHBOUR_DISCOVERY "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept\n"
/* The conntrack mark of a flow with swapped roles. It is a whole value, because another program could set a bit. */
#define SWAPPED      "0x4f00004f"
#define IS_PLAIN_UDP "meta l4proto udp ct status & (snat | dnat) == 0"

static const struct policy_family {
    const char *header, *suffix;
    size_t address_len;
} policy_families[] = { { "ip", "v4", 4 }, { "ip6", "v6", 16 }, { NULL, NULL, 0 } };

static const char *const direction_names[] = { [RT_INGRESS] = "ingress", [RT_EGRESS] = "egress" };

/* The header fields that hold the ends of a connection. */
struct packet_view {
    const char *subject, *peer, *server, *server_port;
};

static struct packet_view packet_view(enum rt_policy_direction direction, bool is_reply)
{
    const char *client = is_reply ? "daddr" : "saddr", *server = is_reply ? "saddr" : "daddr";

    return (struct packet_view){ .subject = direction == RT_INGRESS ? server : client,
                                 .peer = direction == RT_INGRESS ? client : server,
                                 .server = server,
                                 .server_port = is_reply ? "sport" : "dport" };
}

static void write_if_reply(const char *verdict, struct buf *out)
{
    buf_printf(out,
               "ct direction reply ct mark != " SWAPPED " %s\n"
               "ct mark " SWAPPED " ct direction original %s\n",
               verdict, verdict);
}

/* ---- The fixed part ---- */

static void write_dispatch(enum rt_policy_direction direction, bool is_reply, struct buf *out)
{
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "%s %s vmap @%s-%s\n", f->header, packet_view(direction, is_reply).subject,
                   direction_names[direction], f->suffix);
}

/* Packets without a conntrack entry count as requests. A pod may always reach itself through a Service. */
static void write_forward_hook(enum rt_policy_direction direction, const char *bridge, struct buf *out)
{
    const char *name = direction_names[direction];
    AUTO(free) char *replies = xasprintf("goto check-%s-replies", name);

    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "map %s-%s { type ip%s_addr : verdict; }\n", name, f->suffix, f->suffix);
    buf_printf(out, "chain check-%s-replies {\n", name);
    write_dispatch(direction, true, out);
    buf_printf(out,
               "}\nchain check-%s {\n"
               "type filter hook forward priority 0; policy accept;\n"
               "ct state related accept\n"
               "iifname \"%s\" oifname \"%s\" jump on-bridge\n",
               name, bridge, bridge);
    write_if_reply(replies, out);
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
               "drop\n"
               "}\nchain from-node {\n"
               "type filter hook output priority 0; policy accept;\n"
               "oifname != \"%s\" accept\n",
               bridge);
    write_if_reply(IS_PLAIN_UDP " goto check-egress-replies", out);
    buf_puts(out, "}\n");
}

static void write_bridge_table(const char *table, struct buf *out)
{
    buf_printf(out, "table bridge %s {\nset isolated { type ifname; }\n", table);
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "set addresses-%s { type ifname . ip%s_addr; }\n", f->suffix, f->suffix);
    buf_puts(out, "chain deliver {\n"
                  "type filter hook forward priority -200; policy accept;\n"
                  "oifname != @isolated accept\n");
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "oifname . %s daddr @addresses-%s accept\n", f->header, f->suffix);
    buf_puts(out, "ether type arp accept\n" ACCEPT_NEIGHBOUR_DISCOVERY "counter drop\n}\n}\n");
}

void policy_rules_write_base(const char *table, const char *bridge, struct buf *out)
{
    buf_printf(out, "table inet %s {\n", table);
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "set hairpin-%s { type ip%s_addr . ip%s_addr; }\n", f->suffix, f->suffix, f->suffix);
    buf_puts(out, "chain on-bridge {\n" ACCEPT_NEIGHBOUR_DISCOVERY);
    for (const struct policy_family *f = policy_families; f->header; f++)
        buf_printf(out, "%s saddr . %s daddr @hairpin-%s accept\n", f->header, f->header, f->suffix);
    buf_puts(out, "}\n");
    write_forward_hook(RT_EGRESS, bridge, out);
    write_forward_hook(RT_INGRESS, bridge, out);
    write_role_swap(bridge, out);
    buf_printf(out,
               "chain " POLICY_WATCHED_CHAIN " {\n"
               "type filter hook input priority %d; policy accept;\n"
               "iifname != \"%s\" accept\n"
               "ct state related accept\n" ACCEPT_NEIGHBOUR_DISCOVERY,
               RT_POLICY_INPUT_PRIORITY, bridge);
    write_if_reply("accept", out);
    write_dispatch(RT_EGRESS, false, out);
    buf_puts(out, "}\n}\n");
    write_bridge_table(table, out);
}

/* ---- A namespace ---- */

/* Returns the name without the characters that nft could take for syntax. A valid Kubernetes name has none. */
static char *nft_safe_name(const char *name)
{
    char *safe = xasprintf("%.120s", name);

    for (char *c = safe; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '-' && *c != '.')
            *c = '_';
    return safe;
}

char *policy_rules_chain(const char *namespace_, enum rt_policy_direction direction)
{
    AUTO(free) char *name = nft_safe_name(namespace_);

    return xasprintf("%s/%s", direction_names[direction], name);
}

static void write_port_match(const struct rt_policy_port *port, const struct packet_view *view, struct buf *out)
{
    const char *protocol = service_protocol_name(port->protocol);

    if (port->named) {
        for (const struct policy_family *f = policy_families; f->header; f++)
            buf_printf(out, "%s %s . %s %s @%s-%s accept\n", f->header, view->server, protocol, view->server_port,
                       policy_set_name(port->named), f->suffix);
    } else if (port->first == port->last) {
        buf_printf(out, "%s %s %d accept\n", protocol, view->server_port, port->first);
    } else {
        buf_printf(out, "%s %s %d-%d accept\n", protocol, view->server_port, port->first, port->last);
    }
}

static void write_peer_matches(const struct rt_policy_rule *rule, const struct packet_view *view, const char *verdict,
                               struct buf *out)
{
    AUTO(free) char *policy = nft_safe_name(rule->policy);
    AUTO(free) char *end = xasprintf("%s comment \"%s\"\n", verdict, policy);

    for (const struct policy_family *f = policy_families; f->header; f++) {
        AUTO(free)
        char *start = xasprintf("%s %s @%s-%s", f->header, view->subject, policy_set_name(rule->subjects), f->suffix);
        AUTO(buf_done) struct buf ranges = BUF_TEXT;

        if (rule->any_peer)
            buf_printf(out, "%s %s", start, end);
        for (size_t i = 0; i < rule->peers_len; i++)
            buf_printf(out, "%s %s %s @%s-%s %s", start, f->header, view->peer, policy_set_name(rule->peers[i]),
                       f->suffix, end);
        policy_ranges_write(rule->blocks, rule->blocks_len, f->address_len, &ranges);
        if (ranges.len)
            buf_printf(out, "%s %s %s { %s } %s", start, f->header, view->peer, buf_str(&ranges), end);
    }
}

struct namespace_writer {
    const char *name;
    const struct rt_policy_rule *rules;
    size_t len;
    char ***chains;
    struct buf *out;
};

static void begin_policy_chain(const struct namespace_writer *w, const char *name)
{
    strv_push(w->chains, name);
    buf_printf(w->out, "chain %s {\n", name);
}

/* A rule's ports have their own chain, so that its size is the sum of its peers and ports, and not their product. */
static void write_direction(const struct namespace_writer *w, enum rt_policy_direction direction, bool is_reply)
{
    const struct packet_view view = packet_view(direction, is_reply);
    AUTO(free) char *entry = policy_rules_chain(w->name, direction);
    AUTO(free) char *chain = xasprintf("%s%s", entry, is_reply ? "/replies" : "");
    AUTO(free) char *replies = xasprintf("goto %s/replies", entry);
    AUTO(buf_done) struct buf body = BUF_TEXT;

    if (!is_reply)
        write_if_reply(replies, &body);
    for (size_t i = 0; i < w->len; i++) {
        const struct rt_policy_rule *rule = &w->rules[i];

        if (rule->direction != direction)
            continue;
        AUTO(free) char *ports = xasprintf("%s/ports-%zu", chain, i);
        AUTO(free) char *jump = xasprintf("jump %s", ports);

        write_peer_matches(rule, &view, rule->any_port ? "accept" : jump, &body);
        if (rule->any_port)
            continue;
        begin_policy_chain(w, ports);
        for (size_t k = 0; k < rule->ports_len; k++)
            write_port_match(&rule->ports[k], &view, w->out);
        buf_puts(w->out, "}\n");
    }
    begin_policy_chain(w, chain);
    buf_printf(w->out, "%scounter %s\n}\n", buf_str(&body), is_reply ? "goto denied-reply" : "drop");
}

void policy_rules_write_namespace(const char *namespace_, const struct rt_policy_rule *rules, size_t len,
                                  char ***chains, struct buf *out)
{
    const struct namespace_writer w = { namespace_, rules, len, chains, out };

    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        write_direction(&w, direction, true);
        write_direction(&w, direction, false);
    }
}
