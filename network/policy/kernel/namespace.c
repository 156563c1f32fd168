/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespace.c - writes the rules of a namespace. Pure.
 *
 * The kernel finds a set by searching a list, so the time of a commit grows with the square of the number of sets. No
 * rule therefore has an anonymous set, and only a long list of ranges gets a named one. Long chains are split into
 * parts, which separate transactions can install.
 *
 * A direction with many rules caches what they allow, so that a connection passes through them once a second. The key
 * is all that a verdict depends on: client, server, protocol and server port. A commit invalidates it in two ways:
 *
 *   - New rules come with a new cache, because its name contains their hash.
 *   - The transaction that removes an address from a set adds it to @changed, which bypasses all caches until their
 *     older entries have expired.
 *
 * A packet that is within the rules at the instant of a switch can still leave an entry, which lasts one second.
 *
 * Conntrack could hold the verdict too, but its mark belongs to other programs, and small kernels have no labels.
 */
#include "policy/kernel/namespace.h"

#include <ctype.h>

#include <nettle/sha2.h>

#include "base/mem.h"
#include "base/str.h"
#include "policy/kernel/partition.h"
#include "policy/kernel/ranges.h"
#include "policy/kernel/rules.h"
#include "services/kernel/elements.h"

enum {
    HASH_BYTES = 12,
    RULES_PER_PART = 128,
    INLINE_CIDRS_MAX = 16,
    RANGES_PER_SET = 2048,
    RANGES_PER_WEIGHT = 4,
    PAIRS_PER_RULE = 8,      /* Real rules have few peers or few ports, and so are not counted by their pairs. */
    UNCACHED_RULES_MAX = 64, /* for requests and replies together */
    CACHE_ENTRIES = 4096,    /* Further connections pass through the rules. */
    /* The longest texts, without the names of the namespace and the policy. */
    RULE_BYTES = 220,
    RANGE_V4_BYTES = 33,
    RANGE_V6_BYTES = 81,
};

/* ---- Sizes ---- */

static bool has_inline_port(const struct rt_policy_rule_shape *shape)
{
    return shape->numbered_ports == 1 && !shape->named_ports;
}

/*
 * A chain's first and last lines count as a rule, and so does a jump to a part.
 *
 * The line of each peer jumps to the lines of all ports. A denied packet that matches all peers passes through each
 * pair of them, and so may the kernel when it validates the table, so the pairs count too.
 */
struct rt_policy_rule_size rt_policy_rule_size(const struct rt_policy_rule_shape *shape)
{
    struct rt_policy_rule_size size = { .sets = 0 };
    size_t per_view = 2 * shape->peers;

    for (size_t i = 0; i < ARRAY_LEN(shape->cidrs); i++) {
        if (shape->cidrs[i] <= INLINE_CIDRS_MAX)
            per_view += shape->cidrs[i];
        else
            size.sets += (shape->cidrs[i] + RANGES_PER_SET - 1) / RANGES_PER_SET;
    }
    per_view += size.sets;
    const size_t port_lines = shape->numbered_ports + 2 * shape->named_ports;
    const size_t rules_for_pairs = per_view * port_lines / PAIRS_PER_RULE;

    if (shape->named_ports || shape->numbered_ports > 1)
        per_view += 1 + port_lines;
    size.rules = 2 * per_view;
    size.bytes = (size.rules + size.sets) * (RULE_BYTES + shape->name_bytes);
    size.bytes += size.bytes / (RULES_PER_PART / 2);
    size.bytes += shape->cidrs[0] * RANGE_V4_BYTES + shape->cidrs[1] * RANGE_V6_BYTES;
    if (size.rules < rules_for_pairs)
        size.rules = rules_for_pairs;
    return size;
}

static struct rt_policy_rule_shape shape_of_rule(const struct rt_policy_rule *rule)
{
    struct rt_policy_rule_shape shape = { .peers = rule->any_peer ? 1 : rule->peers_len };

    for (size_t i = 0; i < rule->blocks_len; i++)
        shape.cidrs[rule->blocks[i].cidr.address_len == 16] += 1 + rule->blocks[i].except_len;
    for (size_t i = 0; i < rule->ports_len; i++) {
        if (rule->ports[i].named)
            shape.named_ports++;
        else
            shape.numbered_ports++;
    }
    return shape;
}

/* ---- Names and objects ---- */

/* Returns the name without the characters that nft could take for syntax. A valid Kubernetes name has none. */
static char *nft_safe_name(const char *name)
{
    char *safe = xasprintf("%.120s", name);

    for (char *c = safe; *c; c++)
        if (!isalnum((unsigned char)*c) && *c != '-' && *c != '.')
            *c = '_';
    return safe;
}

char *policy_entry_chain(enum rt_policy_class class_, const char *namespace_, enum rt_policy_direction direction)
{
    AUTO(free) char *name = nft_safe_name(namespace_);

    return xasprintf("%s%s/%s", policy_class_prefixes[class_], policy_direction_names[direction], name);
}

static void policy_object_free(struct policy_object *object)
{
    free(object->name);
    free(object->text);
    free(object);
}

/* Takes the name. Returns the object with this name, which may have existed. */
static struct policy_object *ruleset_add(struct policy_ruleset *ruleset, enum nft_object_kind kind, char *name,
                                         const struct buf *body, size_t weight)
{
    struct policy_object *object = map_get(&ruleset->objects, name);

    if (object) {
        free(name);
        return object;
    }
    object = NEW(struct policy_object);
    object->name = name;
    object->kind = kind;
    object->weight = 1 + weight;
    object->text = xasprintf("%s %s {\n%s}\n", kind == NFT_KIND_SET ? "set" : "chain", name, buf_str(body));
    (void)map_put(&ruleset->objects, name, object);
    return object;
}

/* A chain that is being written: the jumps to its full parts, and the rules after them. */
struct chain_builder {
    struct buf jumps, rules;
    size_t jumps_len, rules_len;
};
#define CHAIN_BUILDER ((struct chain_builder){ .jumps = BUF_TEXT, .rules = BUF_TEXT })

enum { VIEW_NR = 2 }; /* Arrays of this length are indexed by is_reply. */

struct direction_writer {
    struct policy_ruleset *ruleset;
    enum rt_policy_direction direction;
    const char *entry;           /* the name of the entry chain, which all other names begin with */
    const char *accept[VIEW_NR]; /* the verdict for an allowed packet */
    struct chain_builder chains[VIEW_NR];
};

static char *hashed_object_name(const struct direction_writer *w, const char *role, const struct buf *content)
{
    struct sha256_ctx hash;
    uint8_t digest[HASH_BYTES];
    char hex[2 * HASH_BYTES + 1];

    sha256_init(&hash);
    sha256_update(&hash, content->len, (const uint8_t *)buf_str(content));
    sha256_digest(&hash, sizeof(digest), digest);
    str_hex(digest, sizeof(digest), hex);
    return xasprintf("%s/%s-%s", w->entry, role, hex);
}

/* Call it after each rule that has been written to c->rules. */
static void chain_end_rule(const struct direction_writer *w, struct chain_builder *c)
{
    buf_putc(&c->rules, '\n');
    c->rules_len++;
    if (c->rules_len < RULES_PER_PART)
        return;
    char *name = hashed_object_name(w, "part", &c->rules);
    const struct policy_object *part = ruleset_add(w->ruleset, NFT_KIND_CHAIN, name, &c->rules, c->rules_len);

    buf_printf(&c->jumps, "jump %s\n", part->name);
    c->jumps_len++;
    buf_clear(&c->rules);
    c->rules_len = 0;
}

/* Appends the chain's rules, frees the builder, and returns their number. */
static size_t chain_finish(struct chain_builder *c, struct buf *out)
{
    buf_puts(out, buf_str(&c->jumps));
    buf_puts(out, buf_str(&c->rules));
    buf_done(&c->jumps);
    buf_done(&c->rules);
    return c->jumps_len + c->rules_len;
}

/* ---- A rule ---- */

static void write_port_range(const struct rt_policy_port *port, const struct packet_view *view, struct buf *out)
{
    buf_printf(out, "%s %s %d", service_protocol_name(port->protocol), view->server_port, port->first);
    if (port->last != port->first)
        buf_printf(out, "-%d", port->last);
}

/* The ports have their own chain, so that a rule's size is the sum of its peers and ports, and not their product. */
static const char *add_ports_chain(const struct direction_writer *w, const struct rt_policy_rule *rule, bool is_reply)
{
    const struct packet_view view = policy_packet_view(w->direction, is_reply);
    struct chain_builder chain = CHAIN_BUILDER;
    AUTO(buf_done) struct buf body = BUF_TEXT;

    for (size_t i = 0; i < rule->ports_len; i++) {
        const struct rt_policy_port *port = &rule->ports[i];

        if (!port->named) {
            write_port_range(port, &view, &chain.rules);
            buf_printf(&chain.rules, " %s", w->accept[is_reply]);
            chain_end_rule(w, &chain);
            continue;
        }
        for (const struct policy_family *f = policy_families; f->header; f++) {
            buf_printf(&chain.rules, "%s %s . %s %s @%s-%s %s", f->header, view.server,
                       service_protocol_name(port->protocol), view.server_port, port->named->name, f->suffix,
                       w->accept[is_reply]);
            chain_end_rule(w, &chain);
        }
    }
    const size_t len = chain_finish(&chain, &body);

    return ruleset_add(w->ruleset, NFT_KIND_CHAIN, hashed_object_name(w, "ports", &body), &body, len)->name;
}

struct rule_writer {
    struct direction_writer *direction;
    const struct rt_policy_rule *rule;
    struct rt_policy_rule_shape shape;
    char *endings[VIEW_NR]; /* what follows the match of the peer */
};

static char *rule_ending(const struct rule_writer *r, bool is_reply)
{
    const struct packet_view view = policy_packet_view(r->rule->direction, is_reply);
    AUTO(free) char *policy = nft_safe_name(r->rule->policy);
    struct buf text = BUF_TEXT;

    if (r->rule->any_port) {
        buf_puts(&text, r->direction->accept[is_reply]);
    } else if (has_inline_port(&r->shape)) {
        write_port_range(&r->rule->ports[0], &view, &text);
        buf_printf(&text, " %s", r->direction->accept[is_reply]);
    } else {
        buf_printf(&text, "jump %s", add_ports_chain(r->direction, r->rule, is_reply));
    }
    buf_printf(&text, " comment \"%s\"", policy);
    return buf_take(&text);
}

/* peer is an address, a range or a set, or NULL for any peer. */
static void write_peer(const struct rule_writer *r, const struct policy_family *f, const char *peer)
{
    for (size_t is_reply = 0; is_reply < VIEW_NR; is_reply++) {
        const struct packet_view view = policy_packet_view(r->rule->direction, is_reply);
        struct chain_builder *chain = &r->direction->chains[is_reply];

        buf_printf(&chain->rules, "%s %s @%s-%s ", f->header, view.subject, r->rule->subjects->name, f->suffix);
        if (peer)
            buf_printf(&chain->rules, "%s %s %s ", f->header, view.peer, peer);
        buf_puts(&chain->rules, r->endings[is_reply]);
        chain_end_rule(r->direction, chain);
    }
}

static const char *add_range_set(const struct direction_writer *w, const struct policy_family *f,
                                 const struct ip_range *ranges, size_t len)
{
    AUTO(buf_done) struct buf body = BUF_TEXT;

    buf_printf(&body, "type ip%s_addr; flags interval; elements = { ", f->suffix);
    for (size_t i = 0; i < len; i++) {
        ip_range_write(&ranges[i], &body);
        buf_puts(&body, i + 1 < len ? ", " : " };\n");
    }
    return ruleset_add(w->ruleset, NFT_KIND_SET, hashed_object_name(w, "ranges", &body), &body, len / RANGES_PER_WEIGHT)
        ->name;
}

static void write_blocks(const struct rule_writer *r, const struct policy_family *f)
{
    const struct ip_ranges ranges = ip_ranges_from_blocks(r->rule->blocks, r->rule->blocks_len, f->address_len);
    const bool is_inline = r->shape.cidrs[f->address_len == 16] <= INLINE_CIDRS_MAX;
    AUTO(buf_done) struct buf peer = BUF_TEXT;

    for (size_t i = 0; i < ranges.len; i += is_inline ? 1 : RANGES_PER_SET) {
        const size_t len = ranges.len - i < RANGES_PER_SET ? ranges.len - i : RANGES_PER_SET;

        buf_clear(&peer);
        if (is_inline)
            ip_range_write(&ranges.items[i], &peer);
        else
            buf_printf(&peer, "@%s", add_range_set(r->direction, f, &ranges.items[i], len));
        write_peer(r, f, buf_str(&peer));
    }
    free(ranges.items);
}

static void write_policy_rule(struct direction_writer *w, const struct rt_policy_rule *rule)
{
    struct rule_writer r = { .direction = w, .rule = rule, .shape = shape_of_rule(rule) };

    if (!rule->any_port && !rule->ports_len)
        return;
    for (size_t is_reply = 0; is_reply < VIEW_NR; is_reply++)
        r.endings[is_reply] = rule_ending(&r, is_reply);
    for (const struct policy_family *f = policy_families; f->header; f++) {
        if (rule->any_peer)
            write_peer(&r, f, NULL);
        for (size_t i = 0; i < rule->peers_len; i++) {
            AUTO(free) char *peer = xasprintf("@%s-%s", rule->peers[i]->name, f->suffix);

            write_peer(&r, f, peer);
        }
        write_blocks(&r, f);
    }
    for (size_t is_reply = 0; is_reply < VIEW_NR; is_reply++)
        free(r.endings[is_reply]);
}

/* ---- A direction ---- */

/* Takes the name. */
static void add_entry_chain(const struct direction_writer *w, char *name, const struct buf *body, size_t weight)
{
    ruleset_add(w->ruleset, NFT_KIND_CHAIN, name, body, weight)->is_entry = true;
}

/* Adds the caches for these rules and the chain that fills them, and writes the rules that consult them. */
static void add_caches(const struct direction_writer *w, const struct buf *rules, struct buf lookups[VIEW_NR])
{
    AUTO(buf_done) struct buf fill = BUF_TEXT;
    AUTO(buf_done) struct buf fill_reply = BUF_TEXT;

    for (const struct policy_family *f = policy_families; f->header; f++) {
        AUTO(free) char *role = xasprintf("cache-%s", f->suffix);
        AUTO(buf_done) struct buf type = BUF_TEXT;

        buf_printf(&type, "type ip%s_addr . ip%s_addr . inet_proto . inet_service; ", f->suffix, f->suffix);
        buf_printf(&type, "flags dynamic,timeout; timeout %ds; size %d;\n", POLICY_CACHE_SECONDS, CACHE_ENTRIES);
        const char *cache = ruleset_add(w->ruleset, NFT_KIND_SET, hashed_object_name(w, role, rules), &type, 0)->name;

        for (size_t is_reply = 0; is_reply < VIEW_NR; is_reply++) {
            const struct packet_view view = policy_packet_view(w->direction, is_reply);
            AUTO(free)
            char *key = xasprintf("%s %s . %s %s . meta l4proto . th %s", f->header, view.client, f->header,
                                  view.server, view.server_port);

            buf_printf(&lookups[is_reply],
                       "%s @%s %s saddr != @" POLICY_CHANGED_SET "-%s %s daddr != @" POLICY_CHANGED_SET "-%s accept\n",
                       key, cache, f->header, f->suffix, f->header, f->suffix);
            buf_printf(is_reply ? &fill_reply : &fill, "add @%s { %s }\n", cache, key);
        }
    }
    buf_puts(&fill, "accept\n");
    buf_puts(&fill_reply, "accept\n");
    add_entry_chain(w, xasprintf("%s/allow", w->entry), &fill, 3);
    add_entry_chain(w, xasprintf("%s/allow-reply", w->entry), &fill_reply, 3);
}

static bool needs_cache(const struct rt_policy_rule *rules, size_t len, enum rt_policy_direction direction)
{
    size_t total = 0;

    for (size_t i = 0; i < len; i++) {
        const struct rt_policy_rule_shape shape = shape_of_rule(&rules[i]);

        if (rules[i].direction == direction)
            total += rt_policy_rule_size(&shape).rules;
    }
    return total > UNCACHED_RULES_MAX;
}

static void write_direction(struct policy_ruleset *ruleset, const char *entry, enum rt_policy_direction direction,
                            const struct rt_policy_rule *rules, size_t len)
{
    const bool is_cached = needs_cache(rules, len, direction);
    AUTO(free) char *allow = xasprintf("goto %s/allow", entry);
    AUTO(free) char *allow_reply = xasprintf("goto %s/allow-reply", entry);
    AUTO(free) char *replies = xasprintf("goto %s/replies", entry);
    const char *accept_request = is_cached ? allow : "accept";
    const char *accept_reply = is_cached ? allow_reply : "accept";
    struct direction_writer w = { .ruleset = ruleset,
                                  .direction = direction,
                                  .entry = entry,
                                  .accept = { accept_request, accept_reply },
                                  .chains = { CHAIN_BUILDER, CHAIN_BUILDER } };
    struct buf entries[VIEW_NR] = { BUF_TEXT, BUF_TEXT };
    AUTO(buf_done) struct buf request_rules = BUF_TEXT;

    for (size_t i = 0; i < len; i++)
        if (rules[i].direction == direction)
            write_policy_rule(&w, &rules[i]);
    const size_t weight = chain_finish(&w.chains[false], &request_rules);

    policy_write_if_reply(replies, &entries[false]);
    if (is_cached)
        add_caches(&w, &request_rules, entries);
    (void)chain_finish(&w.chains[true], &entries[true]);
    buf_puts(&entries[false], buf_str(&request_rules));
    for (size_t is_reply = 0; is_reply < VIEW_NR; is_reply++)
        buf_printf(&entries[is_reply], "counter goto %s\n", policy_denial_chains[direction][is_reply]);
    add_entry_chain(&w, xasprintf("%s/replies", entry), &entries[true], weight);
    add_entry_chain(&w, xstrdup(entry), &entries[false], weight);
    buf_done(&entries[false]);
    buf_done(&entries[true]);
}

/* ---- The ruleset ---- */

struct policy_ruleset *policy_ruleset_new(enum rt_policy_class class_, const char *namespace_,
                                          const struct rt_policy_rule *rules, size_t len)
{
    struct policy_ruleset *ruleset = NEW(struct policy_ruleset);

    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        AUTO(free) char *entry = policy_entry_chain(class_, namespace_, direction);

        write_direction(ruleset, entry, direction, rules, len);
    }
    return ruleset;
}

struct policy_ruleset *policy_ruleset_free(struct policy_ruleset *ruleset)
{
    if (!ruleset)
        return NULL;
    map_destroy(&ruleset->objects, policy_object_free);
    free(ruleset);
    return NULL;
}

bool policy_ruleset_equal(const struct policy_ruleset *a, const struct policy_ruleset *b)
{
    const struct policy_object *object;

    if (!a || !b)
        return a == b;
    map_each(object, &a->objects) {
        const struct policy_object *other = map_get(&b->objects, object->name);

        if (!other || (object->is_entry && !str_eq(object->text, other->text)))
            return false;
    }
    return map_len(&a->objects) == map_len(&b->objects);
}
