/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a packet finds a service's target:
 *
 *   find          (from others: prerouting, from this node: output) address and port → the service's chain → dnat
 *   unserved      a new connection that still goes to a cluster IP, or to a service's port of an external address,
 *                 has no target: refused
 *   postrouting   where the answer would bypass us (caller and target share the bridge, or the target is elsewhere),
 *                 the source becomes the node's address. So the target does not see the caller's. For a pod that calls
 *                 a target elsewhere, the bridge's table decides that, as for all of the pod's traffic.
 *
 * Each target has a set of the callers that stay with it, so a change of other targets does not affect them.
 */
#include <errno.h>
#include <stdlib.h>

#include "address.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "nft_rules.h"

#define MARK "0x2000" /* as for host ports: the packet's source is exchanged */

static const char *const protocols[] = { [RT_TCP] = "tcp", [RT_UDP] = "udp", [RT_SCTP] = "sctp" };

/* The kinds, in the order in which they are added; they are removed in the opposite order. */
enum kind { SET = '1', CHAIN = '2', ELEMENT = '3' };

void service_rules_done(struct service_rules *r)
{
    for (size_t i = 0; i < r->len; i++) {
        free(r->items[i].name);
        free(r->items[i].text);
    }
    free(r->items);
    *r = (struct service_rules){ 0 };
}

static void service_rule_add(struct service_rules *r, enum kind kind, const char *name, char *text)
{
    r->items = xgrow(r->items, &r->cap, r->len + 1, sizeof(*r->items));
    r->items[r->len++] = (struct service_rule){ .name = xasprintf("%c%s", kind, name), .text = text };
}

static bool service_port_is_one(int port)
{
    return port >= 0 && port <= UINT16_MAX;
}

static bool is_for_outside_clients(const struct rt_service *s)
{
    return !s->address || s->external;
}

static int check_service(const struct rt_service *s, struct err *err)
{
    const char *where = str_or(s->address, "of this node");
    uint32_t address;

    if ((s->address && address_parse(s->address, &address) < 0) || (is_for_outside_clients(s) && s->port == 0) ||
        !service_port_is_one(s->port) || s->protocol < 0 || (size_t)s->protocol >= ARRAY_LEN(protocols))
        return err_set(err, -EINVAL, "service %s, port %d: not an IPv4 address and a port", where, s->port);
    for (size_t i = 0; i < s->targets_len; i++)
        if (address_parse(s->targets[i].address, &address) < 0 || !service_port_is_one(s->targets[i].port) ||
            !s->targets[i].port != !s->port)
            return err_set(err, -EINVAL, "service %s, port %d: its target %s, port %d, cannot be reached", where,
                           s->port, s->targets[i].address, s->targets[i].port);
    return 0;
}

/* ---- targets ---- */

/* One chain and one set a target, with its recent callers. */
static void put_sticky(const struct rt_service *s, struct service_rules *r, struct buf *ret)
{
    AUTO(buf_done) struct buf any = BUF_TEXT;
    const char *protocol = protocols[s->protocol];

    for (size_t i = 0; i < s->targets_len; i++) {
        const struct rt_service_target *t = &s->targets[i];
        AUTO(free)
        char *name = xasprintf("at_%s_%d_%s_%s_%d_%d", str_or(s->address, "node"), s->port, protocol, t->address,
                               t->port, s->sticky_s);
        service_rule_add(r, SET, name,
                         xasprintf("{ type ipv4_addr; flags dynamic,timeout; timeout %ds; }", s->sticky_s));
        service_rule_add(r, CHAIN, name,
                         xasprintf("update @%s { ip saddr } meta l4proto %s dnat ip to %s:%d\n", name, protocol,
                                   t->address, t->port));
        buf_printf(ret, "ip saddr @%s goto %s\n", name, name);
        buf_printf(&any, "%s%zu : goto %s", i ? ", " : "", i, name);
    }
    buf_printf(ret, "numgen random mod %zu vmap { %s }\n", s->targets_len, buf_str(&any));
}

static void put_any(const struct rt_service *s, struct buf *ret)
{
    const struct rt_service_target *t = s->targets;

    if (s->port) /* nft does not know that the chain is of one protocol */
        buf_printf(ret, "meta l4proto %s ", protocols[s->protocol]);
    buf_printf(ret, "dnat ip %sto numgen random mod %zu map { ", s->port ? "addr . port " : "", s->targets_len);
    for (size_t i = 0; i < s->targets_len; i++) {
        buf_printf(ret, "%s%zu : %s", i ? ", " : "", i, t[i].address);
        if (s->port)
            buf_printf(ret, " . %d", t[i].port);
    }
    buf_puts(ret, " }\n");
}

static char *service_chain(const struct rt_services_config *c, const struct rt_service *s, struct service_rules *r)
{
    struct buf text = BUF_TEXT;

    if (is_for_outside_clients(s) && !s->keep_source)
        buf_puts(&text, "meta mark set meta mark | " MARK "\n");
    else
        buf_printf(&text, "iifname \"%s\" meta mark set meta mark | " MARK "\n", c->bridge);
    if (s->sticky_s && s->port)
        put_sticky(s, r, &text);
    else
        put_any(s, &text);
    return buf_take(&text);
}

/* Other traffic to an external address must pass, because it can be the address of a node or of the API server. */
static void add_rejection(const struct rt_service *s, struct service_rules *r)
{
    AUTO(free) char *name = NULL;

    if (!is_for_outside_clients(s))
        name = xasprintf("cluster_ips { %s", s->address);
    else if (s->address && !s->targets_len)
        name = xasprintf(SERVICE_UNSERVED_PORTS " { %s . %s . %d", s->address, protocols[s->protocol], s->port);
    if (name)
        service_rule_add(r, ELEMENT, name, xstrdup(""));
}

static void service_rules_add(const struct rt_services_config *c, const struct rt_service *s, struct service_rules *r)
{
    const char *protocol = s->port ? protocols[s->protocol] : "any";
    AUTO(free) char *chain = xasprintf("to_%s_%d_%s", str_or(s->address, "node"), s->port, protocol);
    AUTO(free)
    char *key = s->address && s->port ? xasprintf("ports { %s . %s . %d", s->address, protocol, s->port)
                : s->address          ? xasprintf("whole { %s", s->address)
                                      : xasprintf("node_ports { %s . %d", protocol, s->port);

    add_rejection(s, r);
    if (!s->targets_len)
        return;
    if (s->address && !s->port && s->targets_len == 1) {
        AUTO(free) char *name = xasprintf(SERVICE_NAMES " { %s", s->address);
        service_rule_add(r, ELEMENT, name, xasprintf(" : %s", s->targets[0].address));
        return;
    }
    service_rule_add(r, CHAIN, chain, service_chain(c, s, r));
    service_rule_add(r, ELEMENT, key, xasprintf(" : goto %s", chain));
}

static int service_rule_cmp(const void *a, const void *b)
{
    return strcmp(((const struct service_rule *)a)->name, ((const struct service_rule *)b)->name);
}

int service_rules_make(const struct rt_services_config *c, const struct rt_service *services, size_t len,
                       struct service_rules *ret, struct err *err)
{
    size_t kept = 0;

    for (size_t i = 0; i < len; i++)
        if (check_service(&services[i], err) < 0)
            return -EINVAL;
    for (size_t i = 0; i < len; i++)
        service_rules_add(c, &services[i], ret);
    if (ret->len)
        qsort(ret->items, ret->len, sizeof(*ret->items), service_rule_cmp);
    for (size_t i = 0; i < ret->len; i++) /* an address is there once for each of its ports */
        if (kept && str_eq(ret->items[kept - 1].name, ret->items[i].name)) {
            free(ret->items[i].name);
            free(ret->items[i].text);
        } else {
            ret->items[kept++] = ret->items[i];
        }
    ret->len = kept;
    return 0;
}

/* ---- differences ---- */

static void put_table(const struct rt_services_config *c, struct buf *ret)
{
    buf_printf(
        ret,
        "table inet %s\ndelete table inet %s\ntable inet %s {\n"
        "\tset cluster_ips { type ipv4_addr; }\n"
        "\tset " SERVICE_UNSERVED_PORTS " { type ipv4_addr . inet_proto . inet_service; }\n"
        "\tmap ports { type ipv4_addr . inet_proto . inet_service : verdict; }\n"
        "\tmap whole { type ipv4_addr : verdict; }\n"
        "\tmap " SERVICE_NAMES " { type ipv4_addr : ipv4_addr; }\n"
        "\tmap node_ports { type inet_proto . inet_service : verdict; }\n"
        "\tchain find {\n"
        "\t\tip daddr . meta l4proto . th dport vmap @ports\n"
        "\t\tip daddr vmap @whole\n"
        "\t\t%sfib daddr type local meta l4proto . th dport vmap @node_ports\n"
        "\t\tiifname \"%s\" ip daddr @cluster_ips meta mark set meta mark | " MARK "\n"
        "\t\tdnat ip to ip daddr map @" SERVICE_NAMES "\n"
        "\t}\n"
        "\tchain prerouting { type nat hook prerouting priority -101; policy accept; jump find; }\n"
        "\tchain output { type nat hook output priority -101; policy accept; jump find; }\n"
        "\tchain refuse { meta l4proto tcp reject with tcp reset; reject; }\n" /* callers heed ICMP a second late */
        "\tchain unserved {\n"
        "\t\tip daddr @cluster_ips goto refuse\n"
        "\t\tip daddr . meta l4proto . th dport @" SERVICE_UNSERVED_PORTS " goto refuse\n"
        "\t}\n"
        "\tchain filter_input { type filter hook input priority -1; policy accept; ct state new jump unserved; }\n"
        "\tchain filter_forward { type filter hook forward priority -1; policy accept; ct state new jump unserved; }\n"
        "\tchain filter_output { type filter hook output priority 1; policy accept; ct state new jump unserved; }\n"
        "\tchain postrouting {\n"
        "\t\ttype nat hook postrouting priority 99; policy accept;\n"
        "\t\tiifname \"%s\" oifname != \"%s\" accept\n"
        "\t\tmeta mark & " MARK " == " MARK " ct status dnat masquerade\n"
        "\t}\n}\n",
        c->table, c->table, c->table, c->loopback ? "" : "ip daddr != 127.0.0.0/8 ", c->bridge, c->bridge, c->bridge);
}

static void put_removal(const char *table, const struct service_rule *r, bool replaced, enum kind pass, struct buf *ret)
{
    const char *name = r->name + 1;

    if (r->name[0] != (char)pass)
        return;
    if (pass == ELEMENT)
        buf_printf(ret, "delete element inet %s %s }\n", table, name);
    else if (!replaced)
        buf_printf(ret, "delete %s inet %s %s\n", pass == CHAIN ? "chain" : "set", table, name);
}

static void put_addition(const char *table, const struct service_rule *r, struct buf *ret)
{
    const char *name = r->name + 1, *end;

    if (r->name[0] == SET)
        buf_printf(ret, "add set inet %s %s %s\n", table, name, r->text);
    if (r->name[0] == ELEMENT)
        buf_printf(ret, "add element inet %s %s%s }\n", table, name, r->text);
    for (const char *line = r->text; r->name[0] == CHAIN && (end = strchr(line, '\n')); line = end + 1)
        buf_printf(ret, "add rule inet %s %s %.*s\n", table, name, (int)(end - line), line);
}

/* Both lists are sorted: walks them together. Rows of one alone come with the other NULL. */
struct pair {
    const struct service_rule *old, *new;
};
static bool next_difference(const struct service_rules *before, const struct service_rules *desired, size_t at[2],
                            struct pair *ret)
{
    while (at[0] < before->len || at[1] < desired->len) {
        const struct service_rule *old = at[0] < before->len ? &before->items[at[0]] : NULL;
        const struct service_rule *new = at[1] < desired->len ? &desired->items[at[1]] : NULL;
        int order = !old ? 1 : !new ? -1 : service_rule_cmp(old, new);
        *ret = (struct pair){ order <= 0 ? old : NULL, order >= 0 ? new : NULL };
        at[0] += order <= 0;
        at[1] += order >= 0;
        if (order != 0 || !str_eq(old->text, new->text))
            return true;
    }
    return false;
}

#define each_difference(p, before, desired) \
    for (size_t at[2] = { 0, 0 }; next_difference((before), (desired), at, &(p));)

/* Elements refer to chains, chains to chains and sets: nothing is removed while something refers to it. */
void service_rules_change(const struct rt_services_config *c, const struct service_rules *before,
                          const struct service_rules *desired, struct buf *ret)
{
    static const struct service_rules none;
    struct pair p;

    if (!before)
        put_table(c, ret);
    before = before ? before : &none;
    each_difference(p, before, desired) if (p.old) put_removal(c->table, p.old, p.new, ELEMENT, ret);
    each_difference(p, before, desired) if (p.old && p.old->name[0] == CHAIN)(void)
        buf_printf(ret, "flush chain inet %s %s\n", c->table, p.old->name + 1);
    each_difference(p, before, desired) if (p.old) put_removal(c->table, p.old, p.new, CHAIN, ret);
    each_difference(p, before, desired) if (p.old) put_removal(c->table, p.old, false, SET, ret);
    each_difference(p, before, desired) if (!p.old && p.new->name[0] == CHAIN)(void)
        buf_printf(ret, "add chain inet %s %s\n", c->table, p.new->name + 1);
    each_difference(p, before, desired) if (p.new) put_addition(c->table, p.new, ret);
}

bool service_rules_renamed(const struct service_rules *before, const struct service_rules *desired,
                           struct nft_element ret[NFT_ELEMENTS_MAX], size_t *ret_len)
{
    static const char begin[] = "3" SERVICE_NAMES " { ";
    struct pair p;

    *ret_len = 0;
    each_difference(p, before, desired)
    {
        const struct service_rule *rules[] = { p.old, p.new };
        for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
            struct nft_element *e = &ret[*ret_len];
            if (!rules[i])
                continue;
            if (!str_has_prefix(rules[i]->name, begin) || *ret_len == NFT_ELEMENTS_MAX ||
                address_parse(rules[i]->name + sizeof(begin) - 1, &e->key) < 0 ||
                address_parse(rules[i]->text + sizeof(" : ") - 1, &e->value) < 0)
                return false;
            e->gone = rules[i] == p.old;
            ++*ret_len;
        }
    }
    return true;
}
