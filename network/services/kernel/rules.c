/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The path of a connection's first packet:
 *
 *   services      Looks up the destination in a dispatch map, which names a "policy" chain.
 *   policy_*      Checks the source, marks the packet for masquerading, and selects the cluster or the local endpoints.
 *   one_of_*      Draws a slot number, and looks up destination and slot in a map of endpoints.
 *   no_endpoints  Refuses what still goes to a cluster IP, or to a port without endpoints. Other ports of an external
 *                 address pass, because it can belong to a machine.
 *
 * These chains contain no address, so all frontends of one shape share them, and an ordinary Service is only elements.
 * That matters because the kernel's time for chains and sets grows with the square of their number. Only source ranges
 * and session affinity need their own. A chain's name ends in the hash of its rules, so it never changes.
 */
#include "services/kernel/rules.h"

#include <inttypes.h>
#include <stdio.h>

#include <nettle/sha2.h>

#include "base/mem.h"
#include "base/str.h"

#define SERVICE_ENTRY_CHAIN "services"

#define MARK       "0x2000" /* as for host ports */
#define SET_MARK   "meta mark set meta mark | " MARK
#define MASQUERADE "masquerade fully-random" /* Concurrent connections could otherwise get the same port. */

enum { FIRST_LOCAL_SLOT = 1000000000, COMMON_ENDPOINTS_MAX = 16, HASH_BYTES = 11 };

struct name {
    char text[SERVICE_NAME_BYTES];
};

static const struct family {
    const char *ip, *nfproto, *type, *loopback;
    uint16_t len;
    int source_bit; /* The destination follows the source in the IP header. */
} families[] = { { "ip", "ipv4", "ipv4_addr", "127.0.0.0/8", 4, 96 }, { "ip6", "ipv6", "ipv6_addr", "::1", 16, 64 } };

static const struct family *family_of(const struct ip_endpoint *at)
{
    return &families[at->address.len == 16];
}

void service_object_format(const char *table, const struct service_object *o, struct buf *ret)
{
    const char *type = o->kind == NFT_KIND_CHAIN ? "chain" : strstr(o->declaration, " : ") ? "map" : "set", *end;

    buf_printf(ret, "add %s inet %s %s { %s }\n", type, table, o->name, o->declaration);
    if (!o->rules)
        return;
    buf_printf(ret, "flush chain inet %s %s\n", table, o->name);
    for (const char *line = o->rules; (end = strchr(line, '\n')); line = end + 1)
        buf_printf(ret, "add rule inet %s %s %.*s\n", table, o->name, (int)(end - line), line);
}

static void need_set(const struct service_rules *r, const char *name, const char *declaration, bool common)
{
    r->need(r->user, &(struct service_object){ NFT_KIND_SET, name, declaration, NULL, common });
}

/* Users choose the text, and a collision would give them the chain of another Service. */
static struct name hashed_name(const char *prefix, const struct buf *text)
{
    struct name name = { "" };
    struct sha256_ctx hash;
    uint8_t digest[SHA256_DIGEST_SIZE];
    char hex[2 * HASH_BYTES + 1];

    sha256_init(&hash);
    sha256_update(&hash, text->len, (const uint8_t *)buf_str(text));
    sha256_digest(&hash, sizeof(digest), digest);
    str_hex(digest, HASH_BYTES, hex);
    (void)snprintf(name.text, sizeof(name.text), "%s_%s", prefix, hex);
    return name;
}

/* inet_ntop() writes some IPv6 addresses as "::1.2.3.4", which nft rejects. */
static char *format_address(const unsigned char *bytes, size_t len)
{
    struct buf text = BUF_TEXT;

    if (len == 4)
        return xasprintf("%d.%d.%d.%d", bytes[0], bytes[1], bytes[2], bytes[3]);
    for (size_t i = 0; i < len; i += 2)
        buf_printf(&text, "%c%02x%02x", i ? ':' : '[', bytes[i], bytes[i + 1]);
    buf_putc(&text, ']');
    return buf_take(&text);
}

static struct name need_chain(const struct service_rules *r, const char *prefix, const struct buf *rules, bool common)
{
    const struct name name = hashed_name(prefix, rules);

    r->need(r->user, &(struct service_object){ NFT_KIND_CHAIN, name.text, "", buf_str(rules), common });
    return name;
}

/* Returns the expression that yields a packet's key. header is "th" or a protocol. */
static char *key_expression(const struct service_key *key, const char *header)
{
    const char *ip = family_of(&key->at)->ip;

    return key->match == MATCH_ADDRESS     ? xasprintf("%s daddr", ip)
           : key->match == MATCH_NODE_PORT ? xasprintf("meta l4proto . %s dport", header)
                                           : xasprintf("%s daddr . meta l4proto . %s dport", ip, header);
}

/* ---- one frontend ---- */

static bool has_affinity(const struct rt_frontend *f)
{
    return f->affinity_s && f->at.port;
}

/* Each endpoint has a set of its clients, so a change of other endpoints does not affect them. */
static struct name choose_by_client(const struct service_rules *r, const struct rt_frontend *f, struct rt_endpoints to)
{
    const struct family *family = family_of(&f->at);
    AUTO(free) char *type = xasprintf("type %s; flags dynamic,timeout; timeout %ds;", family->type, f->affinity_s);
    AUTO(buf_done) struct buf known = BUF_TEXT, unknown = BUF_TEXT, text = BUF_TEXT;

    for (size_t i = 0; i < to.len; i++) {
        AUTO(free) char *address = format_address(to.items[i].address.bytes, family->len);
        AUTO(free)
        char *dnat = xasprintf("meta l4proto %s dnat %s to %s:%u", service_protocol_name(f->protocol), family->ip,
                               address, to.items[i].port);

        buf_clear(&text);
        buf_printf(&text, "%" PRIx64 " %s %s", f->affinity_id, type, dnat);
        const struct name clients = hashed_name("clients", &text);
        need_set(r, clients.text, type, false);

        buf_clear(&text); /* A full set fails only the first of these rules. */
        buf_printf(&text, "update @%s { %s saddr }\n%s\n", clients.text, family->ip, dnat);
        const struct name chain = need_chain(r, "endpoint", &text, false);
        buf_printf(&known, "%s saddr @%s goto %s\n", family->ip, clients.text, chain.text);
        buf_printf(&unknown, "numgen random mod %zu == 0 goto %s\n", to.len - i, chain.text);
    }
    buf_puts(&known, buf_str(&unknown));
    return need_chain(r, "affinity", &known, false);
}

static void add_endpoint_slot(const struct rt_frontend *f, const struct ip_endpoint *endpoint, uint32_t slot,
                              struct service_elements *ret)
{
    struct service_element e = { .role = ROLE_ENDPOINTS, .slot = slot, .shard = f->shard };

    memcpy(&e.endpoint, endpoint, sizeof(e.endpoint));
    service_elements_add(ret, &e);
}

/* Declares the map of endpoints, and appends a rule that looks up the slot first_slot + the value of "number". */
static void put_slot_rule(const struct service_rules *r, const struct rt_frontend *f, const char *number,
                          uint32_t first_slot, struct buf *rules)
{
    const struct service_key key = service_key_of(f);
    const struct family *family = family_of(&f->at);
    const char *protocol = service_protocol_name(f->protocol);
    AUTO(free) char *lookup = key_expression(&key, protocol);
    char map[SERVICE_NAME_BYTES];

    (void)service_set_name(&key, ROLE_ENDPOINTS, f->shard, map);
    if (rules->len == 0) {
        AUTO(buf_done) struct buf type = BUF_TEXT;

        buf_printf(&type, "typeof %s . numgen random mod 1 : %s daddr", lookup, family->ip);
        if (f->at.port)
            buf_printf(&type, " . %s dport", protocol);
        buf_putc(&type, ';');
        need_set(r, map, buf_str(&type), true);
    }
    if (f->at.port)
        buf_printf(rules, "meta l4proto %s ", protocol);
    buf_printf(rules, "dnat %s to %s . %s offset %" PRIu32 " map @%s\n", family->ip, lookup, number, first_slot, map);
}

static struct name choose_at_random(const struct service_rules *r, const struct rt_frontend *f, struct rt_endpoints to,
                                    uint32_t first_slot, struct service_elements *ret)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    for (size_t i = 0; i < to.len; i++)
        add_endpoint_slot(f, &to.items[i], first_slot + (uint32_t)i, ret);
    /* A second rule takes the first slot, in case the drawn one has been removed since the packet was dispatched. */
    for (size_t slots = to.len; slots > 0; slots = slots > 1 ? 1 : 0) {
        AUTO(free)
        char *number = has_affinity(f) ? xasprintf("jhash %s saddr mod %zu seed 1", family_of(&f->at)->ip, slots)
                                       : xasprintf("numgen random mod %zu", slots);

        put_slot_rule(r, f, number, first_slot, &rules);
    }
    return need_chain(r, "one_of", &rules, to.len <= COMMON_ENDPOINTS_MAX);
}

/* Users choose the endpoints, so each attempt has an independent hash. Otherwise collisions would cost square time. */
static size_t hash_to_slot(const struct ip_endpoint *endpoint, uint32_t attempt, size_t slots)
{
    uint8_t key[sizeof(attempt) + sizeof(endpoint->port) + sizeof(endpoint->address.bytes)] = { 0 };

    memcpy(key, &attempt, sizeof(attempt));
    memcpy(key + sizeof(attempt), &endpoint->port, sizeof(endpoint->port));
    memcpy(key + sizeof(attempt) + sizeof(endpoint->port), endpoint->address.bytes, endpoint->address.len);
    const uint64_t hash = str_hash(key, sizeof(key));

    return (size_t)((hash ^ hash >> 32) % slots);
}

/*
 * Consistent hashing. An endpoint's slot depends on its address, and most slots are empty. A client tries one hash of
 * its address after the other until it hits an endpoint. A change therefore moves about one endpoint's share of the
 * clients. The first slot takes those that miss each time, which is at most one in 3,000.
 */
static struct name choose_by_hash(const struct service_rules *r, const struct rt_frontend *f, struct rt_endpoints to,
                                  uint32_t first_slot, struct service_elements *ret)
{
    enum { SLOTS_MIN = 16384, SLOTS_GROWTH = 8, CLIENT_HASHES = 128 };
    AUTO(buf_done) struct buf rules = BUF_TEXT;
    size_t slots = SLOTS_MIN;

    while (slots < 2 * to.len)
        slots *= SLOTS_GROWTH;
    AUTO(free) bool *is_taken = xcalloc(slots, sizeof(*is_taken));

    add_endpoint_slot(f, &to.items[0], first_slot, ret);
    for (size_t i = 0; i < to.len; i++) {
        size_t slot = hash_to_slot(&to.items[i], 0, slots);

        for (uint32_t attempt = 1; is_taken[slot]; attempt++)
            slot = hash_to_slot(&to.items[i], attempt, slots);
        is_taken[slot] = true;
        add_endpoint_slot(f, &to.items[i], first_slot + 1 + (uint32_t)slot, ret);
    }
    for (uint32_t i = 1; i <= CLIENT_HASHES; i++) {
        const uint32_t seed = i * UINT32_C(0x9e3779b9);
        AUTO(free) char *number = xasprintf("jhash %s saddr mod %zu seed %" PRIu32, family_of(&f->at)->ip, slots, seed);

        put_slot_rule(r, f, number, first_slot + 1, &rules);
    }
    put_slot_rule(r, f, "numgen random mod 1", first_slot, &rules);
    return need_chain(r, "one_of", &rules, false);
}

/* Returns the verdict that leads to one of the cluster or the local endpoints. */
static char *choose_endpoint(const struct service_rules *r, const struct rt_frontend *f, bool local,
                             struct service_elements *ret)
{
    const struct rt_endpoints to = local ? f->local : f->cluster;

    if (!to.len) /* Another node has endpoints, and a load balancer may send the client's retransmission there. */
        return xstrdup("goto " SERVICE_CHAIN_NO_LOCAL_ENDPOINTS);
    const uint32_t first_slot = local ? FIRST_LOCAL_SLOT : 0;
    struct name chain;

    if (has_affinity(f) && to.len > LIMIT_AFFINITY_ENDPOINTS)
        chain = choose_by_hash(r, f, to, first_slot, ret);
    else if (has_affinity(f) && !f->affinity_by_hash)
        chain = choose_by_client(r, f, to);
    else
        chain = choose_at_random(r, f, to, first_slot, ret);
    return xasprintf("goto %s", chain.text);
}

static void put_source_check(const struct service_rules *r, const struct rt_frontend *f, struct buf *rules)
{
    AUTO(buf_done) struct buf check = BUF_TEXT;

    for (size_t i = 0; i < f->sources_len; i++) {
        AUTO(free) char *network = format_address(f->sources[i].address, f->sources[i].address_len);

        buf_printf(&check, "%s saddr %s/%u return\n", family_of(&f->at)->ip, network, f->sources[i].prefix_len);
    }
    buf_puts(&check, "goto " SERVICE_CHAIN_SOURCE_RANGE "\n");
    const struct name chain = need_chain(r, "sources", &check, false);
    buf_printf(rules, "jump %s\n", chain.text);
}

/* A client is masqueraded wherever the reply could bypass this node. */
static void put_traffic_policy(const struct service_rules *r, const struct rt_frontend *f, struct buf *rules,
                               struct service_elements *ret)
{
    AUTO(free) char *verdict = choose_endpoint(r, f, f->local_policy, ret);
    const bool may_keep_pod_address = r->config->host_addresses && !f->local_policy; /* Replies return by this node. */

    if (f->kind == RT_FRONTEND_CLUSTER_IP || may_keep_pod_address) {
        buf_printf(rules, "iifname != \"%s\" " SET_MARK "\n", r->config->bridge);
    } else if (!f->local_policy) {
        buf_puts(rules, SET_MARK "\n");
    } else { /* The external policy does not apply to this node and its pods. */
        AUTO(free) char *anywhere = choose_endpoint(r, f, false, ret);

        buf_printf(rules, "iifname \"%s\" %s\nfib saddr type local " SET_MARK " %s\n", r->config->bridge, anywhere,
                   anywhere);
    }
    buf_printf(rules, "%s\n", verdict);
}

void service_rules_frontend(const struct service_rules *r, const struct rt_frontend *f, struct service_elements *ret)
{
    struct service_element dispatch = { .role = ROLE_DISPATCH };
    AUTO(buf_done) struct buf rules = BUF_TEXT;
    const bool is_bypassed = f->kind == RT_FRONTEND_BYPASS || f->is_left_to_host;

    if (f->sources_len)
        put_source_check(r, f, &rules);
    if (f->cluster.len || f->local.len)
        put_traffic_policy(r, f, &rules, ret);
    else
        service_elements_add(ret, &(struct service_element){ .role = is_bypassed ? ROLE_BYPASS : ROLE_UNSERVED });
    if (!rules.len)
        return;
    /* A common chain must refer only to common objects. */
    const bool common = !f->sources_len && !has_affinity(f) && f->cluster.len <= COMMON_ENDPOINTS_MAX &&
                        f->local.len <= COMMON_ENDPOINTS_MAX;
    const struct name chain = need_chain(r, "policy", &rules, common);
    memcpy(dispatch.chain, chain.text, sizeof(dispatch.chain));
    service_elements_add(ret, &dispatch);
}

/* ---- the hooks ---- */

static void need_base_chain(const struct service_rules *r, const char *name, const char *hook, const char *rules)
{
    /* An existing chain would keep the policy that someone else has given it. */
    AUTO(free) char *declaration = xasprintf("%s%s", hook, *hook ? " policy accept;" : "");

    r->need(r->user, &(struct service_object){ NFT_KIND_CHAIN, name, declaration, rules, true });
}

static struct name need_host_addresses(const struct service_rules *r, const struct family *family)
{
    AUTO(buf_done) struct buf declaration = BUF_TEXT;
    size_t len = 0;

    buf_printf(&declaration, "type %s;", family->type);
    for (const char *const *address = r->config->host_addresses; *address; address++) {
        if (ip_address_parse(*address).len != family->len)
            continue;
        buf_printf(&declaration, "%s%s", len ? ", " : " elements = { ", *address);
        len++;
    }
    if (len)
        buf_puts(&declaration, " };");
    const struct name name = hashed_name("host", &declaration);

    need_set(r, name.text, buf_str(&declaration), true);
    return name;
}

/* Declares a set or verdict map for each family, and appends the rules that look the packet up in them. */
static void put_lookups(const struct service_rules *r, enum service_match match, enum service_role role,
                        const char *verdict, struct buf *ret)
{
    for (const struct family *f = families; f < families + ARRAY_LEN(families); f++) {
        const struct service_key key = { .match = match, .at.address.len = f->len };
        AUTO(free) char *lookup = key_expression(&key, "th");
        AUTO(free)
        char *type = xasprintf("type %s%s%s%s;", match == MATCH_NODE_PORT ? "" : f->type,
                               match == MATCH_NODE_PORT || match == MATCH_ADDRESS ? "" : " . ",
                               match == MATCH_ADDRESS ? "" : "inet_proto . inet_service",
                               role == ROLE_DISPATCH ? " : verdict" : "");
        char set[SERVICE_NAME_BYTES];

        need_set(r, service_set_name(&key, role, 0, set), type, true);
        if (match == MATCH_NODE_PORT && r->config->host_addresses)
            buf_printf(ret, "%s daddr @%s ", f->ip, need_host_addresses(r, f).text);
        else if (match == MATCH_NODE_PORT && r->config->loopback)
            buf_printf(ret, "meta nfproto %s fib daddr type local ", f->nfproto);
        else if (match == MATCH_NODE_PORT)
            buf_printf(ret, "%s daddr != %s fib daddr type local ", f->ip, f->loopback);
        if (role == ROLE_DISPATCH)
            buf_printf(ret, "%s vmap @%s\n", lookup, set);
        else
            buf_printf(ret, "%s @%s %s\n", lookup, set, verdict);
    }
}

static void need_bypass(const struct service_rules *r)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    put_lookups(r, MATCH_FROM_NODE, ROLE_BYPASS, "accept", &rules);
    put_lookups(r, MATCH_ADDRESS, ROLE_UNSERVED, "return", &rules);
    buf_puts(&rules, "ip daddr & 0.0.0.0 . meta l4proto . th dport @node4_bypass accept\n"
                     "ip6 daddr & :: . meta l4proto . th dport @node6_bypass accept\n");
    need_base_chain(r, "bypass", "", buf_str(&rules));
}

static void need_dispatch(const struct service_rules *r)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    for (enum service_match match = MATCH_PORT; match <= MATCH_ADDRESS; match++)
        put_lookups(r, match, ROLE_DISPATCH, NULL, &rules);
    need_base_chain(r, SERVICE_ENTRY_CHAIN, "", buf_str(&rules));
    need_base_chain(r, "nat_prerouting", "type nat hook prerouting priority -101;", "goto " SERVICE_ENTRY_CHAIN "\n");
    need_base_chain(r, "nat_output", "type nat hook output priority -101;",
                    "jump bypass\ngoto " SERVICE_ENTRY_CHAIN "\n");
}

static void need_refusal(const struct service_rules *r)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    /* TCP clients would heed an ICMP error a second late. */
    need_base_chain(r, SERVICE_CHAIN_REFUSE, "", "counter\nmeta l4proto tcp reject with tcp reset\nreject\n");
    put_lookups(r, MATCH_ADDRESS, ROLE_UNSERVED, "goto " SERVICE_CHAIN_REFUSE, &rules);
    buf_puts(&rules, "ct status dnat accept\n"); /* An endpoint may be the external address of another Service. */
    put_lookups(r, MATCH_PORT, ROLE_UNSERVED, "goto " SERVICE_CHAIN_REFUSE, &rules);
    put_lookups(r, MATCH_NODE_PORT, ROLE_UNSERVED, "goto " SERVICE_CHAIN_REFUSE, &rules);
    if (r->config->host_addresses)
        put_lookups(r, MATCH_ADDRESS, ROLE_BYPASS, "accept", &rules);
    need_base_chain(r, "unallocated", "", NULL);
    buf_puts(&rules, "goto unallocated\n");
    need_base_chain(r, "no_endpoints", "", buf_str(&rules));
    need_base_chain(r, "check_input", "type filter hook input priority -1;",
                    "ct state new iif != lo goto no_endpoints\n");
    buf_clear(&rules);
    buf_printf(&rules,
               "ct state != new accept\n"
               "meta mark & " MARK
               " != 0 iifname != \"%s\" oifname != \"%s\" ct mark set ct mark | " SERVICE_TRANSIT_MARK "\n"
               "goto no_endpoints\n",
               r->config->bridge, r->config->bridge);
    need_base_chain(r, "check_forward", "type filter hook forward priority -1;", buf_str(&rules));
    need_base_chain(r, "check_output", "type filter hook output priority 1;",
                    "ct state new jump bypass\nct state new goto no_endpoints\n");
}

void service_rules_format_ranges(const char *table, const struct cidr *ranges, size_t len, struct buf *ret)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    for (size_t i = 0; i < len; i++) {
        AUTO(free) char *network = format_address(ranges[i].address, ranges[i].address_len);

        buf_printf(&rules, "%s daddr %s/%u fib daddr type != local goto " SERVICE_CHAIN_UNKNOWN_ADDRESS "\n",
                   families[ranges[i].address_len == 16].ip, network, ranges[i].prefix_len);
    }
    service_object_format(table, &(struct service_object){ NFT_KIND_CHAIN, "unallocated", "", buf_str(&rules), true },
                          ret);
}

void service_rules_format_equal_bytes(struct buf *ret)
{
    buf_puts(ret, "typeof ip ttl . ip ttl; elements = { ");
    for (int i = 0; i <= UINT8_MAX; i++)
        buf_printf(ret, "%d . %d%s", i, i, i < UINT8_MAX ? ", " : " };");
}

static void need_masquerading(const struct service_rules *r)
{
    AUTO(buf_done) struct buf pairs = BUF_TEXT, rules = BUF_TEXT;
    const char *bridge = r->config->bridge;

    /* The mark is cleared because a tunnel's packet would inherit it. */
    buf_puts(&rules, "meta mark & " MARK " != 0 meta mark set meta mark ^ " MARK " " MASQUERADE "\n");
    buf_printf(&rules, "oifname != \"%s\" accept\n", bridge);
    /* Only without br_netfilter is a packet routed from the bridge to the bridge. Its reply would bypass conntrack. */
    if (!r->config->has_routed_pods)
        buf_printf(&rules, "iifname \"%s\" " MASQUERADE "\n", bridge);
    /* A pod has reached itself. */
    for (const struct family *f = families; f < families + ARRAY_LEN(families); f++) {
        buf_printf(&rules, "meta nfproto %s ", f->nfproto);
        for (int bit = f->source_bit + 8 * (f->len - 1); bit >= f->source_bit; bit -= 8)
            buf_printf(&rules, "@nh,%d,8 . @nh,%d,8 @equal_bytes ", bit, bit + 8 * f->len);
        buf_puts(&rules, MASQUERADE "\n");
    }
    service_rules_format_equal_bytes(&pairs);
    need_set(r, "equal_bytes", buf_str(&pairs), true);
    need_base_chain(r, "masquerading", "", buf_str(&rules));
    need_base_chain(r, "nat_postrouting", "type nat hook postrouting priority 99;",
                    "ct status dnat goto masquerading\n");
}

void service_rules_base(const struct service_rules *r)
{
    /* "oarsman play" has such a frontend for each pod's name, and the pod's start should not wait for nft. */
    static const struct ip_endpoint any = { .address.len = 4 };
    struct service_elements unused = { .len = 0 };

    need_base_chain(r, SERVICE_CHAIN_NO_LOCAL_ENDPOINTS, "", "counter drop\n");
    need_base_chain(r, SERVICE_CHAIN_SOURCE_RANGE, "", "counter drop\n");
    need_base_chain(r, SERVICE_CHAIN_UNKNOWN_ADDRESS, "", "counter drop\n");
    need_bypass(r);
    need_dispatch(r);
    need_refusal(r);
    need_masquerading(r);
    service_rules_frontend(
        r, &(struct rt_frontend){ .kind = RT_FRONTEND_CLUSTER_IP, .at = any, .cluster = { &any, 1 } }, &unused);
    free(unused.items);
}
