/* SPDX-License-Identifier: Apache-2.0 */
#include "network/policy_table.h"

#include <assert.h>
#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>

#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "nft_transaction.h"
#include "policy_internal.h"

#define LIMIT_POLICY_INLINE_CHANGES 1000 /* elements in one netlink transaction; nft commits more */

enum { SET_NAME_BYTES = 32, ELEMENT_KEY_BYTES = 32, ELEMENTS_PER_COMMAND = 250 };

struct rt_policy_set {
    struct rt_policy_table *table;
    struct list node;
    char name[SET_NAME_BYTES];
    struct map elements; /* text → struct policy_element */
    bool is_fixed;       /* It is declared by policy_rules_write_base(). */
    bool in_bridge_table, has_ports, is_committed, is_removed;
};

struct element_key {
    unsigned char bytes[ELEMENT_KEY_BYTES]; /* in the kernel's layout */
    uint16_t len;
    uint16_t address_len; /* selects the set of the family; 0 if the key has no address */
};

struct policy_element {
    struct rt_policy_set *set;
    struct list changed; /* linked while the element differs from the last commit */
    int count;
    bool is_committed;
    struct element_key key;
    char text[]; /* "KEY", or "KEY : goto CHAIN" */
};
#define GOTO         " : goto "
#define ELEMENTS_END " }\n"

struct namespace_rules {
    char *text; /* NULL if the rules are being removed */
    char **chains;
    char **old_chains; /* those of the last commit; NULL if nothing has changed since */
};

struct rt_policy_table {
    struct list sets, changed_elements;
    struct map namespaces; /* name → struct namespace_rules */
    struct rt_policy_set *dispatch[RT_DIRECTION_NR], *hairpin, *isolated_links, *link_addresses;
    uint64_t last_set_id;
    bool needs_nft; /* A set or a chain has changed. */
};

/* ---- Sets ---- */

static struct rt_policy_set *policy_set_add(struct rt_policy_table *t)
{
    struct rt_policy_set *set = NEW(struct rt_policy_set);

    set->table = t;
    list_push_back(&t->sets, &set->node);
    return set;
}

static struct rt_policy_set *policy_set_add_fixed(struct rt_policy_table *t, const char *name)
{
    struct rt_policy_set *set = policy_set_add(t);

    (void)snprintf(set->name, sizeof(set->name), "%s", name);
    set->is_fixed = set->is_committed = true;
    return set;
}

struct rt_policy_set *rt_policy_set_new(struct rt_policy_table *t, bool has_ports)
{
    struct rt_policy_set *set = policy_set_add(t);

    (void)snprintf(set->name, sizeof(set->name), "%s-%" PRIu64, has_ports ? "ports" : "pods", ++t->last_set_id);
    set->has_ports = has_ports;
    t->needs_nft = true;
    return set;
}

const char *policy_set_name(const struct rt_policy_set *set)
{
    return set->name;
}

static void policy_element_free(struct policy_element *e)
{
    list_remove(&e->changed);
    (void)map_remove(&e->set->elements, e->text);
    free(e);
}

static void policy_set_free(struct rt_policy_set *set)
{
    map_destroy(&set->elements, policy_element_free);
    list_remove(&set->node);
    free(set);
}

void rt_policy_set_remove(struct rt_policy_set *set)
{
    struct policy_element *e;

    map_each(e, &set->elements)
        policy_element_free(e);
    set->is_removed = set->table->needs_nft = true;
    if (!set->is_committed)
        policy_set_free(set);
}

/* ---- Elements ---- */

struct element_builder {
    struct element_key key;
    struct buf text;
};
#define ELEMENT_BUILDER ((struct element_builder){ .text = BUF_TEXT })

static void element_add_field(struct element_builder *b, const void *bytes, size_t len, const char *text)
{
    buf_printf(&b->text, "%s%s", b->key.len ? " . " : "", text);
    memcpy(b->key.bytes + b->key.len, bytes, len);
    b->key.len = (uint16_t)(b->key.len + (len + 3) / 4 * 4);
}

static void element_add_address(struct element_builder *b, const struct ip_address *address)
{
    element_add_field(b, address->bytes, address->len, IP_ADDRESS_TEXT(address));
    b->key.address_len = address->len;
}

static void element_add_link(struct element_builder *b, const char *link)
{
    AUTO(free) char *quoted = xasprintf("\"%s\"", link);
    char padded[IFNAMSIZ] = { 0 };

    (void)snprintf(padded, sizeof(padded), "%s", link);
    element_add_field(b, padded, sizeof(padded), quoted);
}

/* Counts the element that has been built, and resets the builder. */
static void element_count(struct element_builder *b, struct rt_policy_set *set, int delta)
{
    struct policy_element *e = map_get(&set->elements, buf_str(&b->text));

    if (!e) {
        e = xcalloc(1, sizeof(*e) + b->text.len + 1);
        e->set = set;
        e->key = b->key;
        memcpy(e->text, buf_str(&b->text), b->text.len);
        (void)map_put(&set->elements, e->text, e);
    }
    buf_done(&b->text);
    *b = ELEMENT_BUILDER;
    e->count += delta;
    assert(e->count >= 0);
    list_remove(&e->changed);
    if ((e->count > 0) != e->is_committed)
        list_push_back(&set->table->changed_elements, &e->changed);
    else if (!e->count)
        policy_element_free(e);
}

void rt_policy_set_count(struct rt_policy_set *set, const struct ip_endpoint *member, int delta)
{
    struct element_builder b = ELEMENT_BUILDER;

    element_add_address(&b, &member->address);
    if (set->has_ports) {
        AUTO(free) char *text = xasprintf("%d", member->port);
        const uint16_t port = htons(member->port);

        element_add_field(&b, &port, sizeof(port), text);
    }
    element_count(&b, set, delta);
}

void rt_policy_table_isolate(struct rt_policy_table *t, const struct rt_policy_isolation *isolation, int delta)
{
    AUTO(free) char *chain = policy_rules_chain(isolation->namespace_, isolation->direction);
    struct element_builder b = ELEMENT_BUILDER;

    element_add_address(&b, &isolation->address);
    buf_printf(&b.text, GOTO "%s", chain);
    element_count(&b, t->dispatch[isolation->direction], delta);

    element_add_address(&b, &isolation->address);
    element_add_address(&b, &isolation->address);
    element_count(&b, t->hairpin, delta);
    if (isolation->direction != RT_INGRESS)
        return;

    element_add_link(&b, isolation->link);
    element_count(&b, t->isolated_links, delta);

    element_add_link(&b, isolation->link);
    element_add_address(&b, &isolation->address);
    element_count(&b, t->link_addresses, delta);
}

/* ---- Rules ---- */

static void namespace_rules_free(struct namespace_rules *rules)
{
    free(rules->text);
    strv_free(rules->chains);
    strv_free(rules->old_chains);
    free(rules);
}

/* Takes text and chains. */
static void namespace_rules_replace(struct rt_policy_table *t, struct namespace_rules *rules, char *text, char **chains)
{
    if (!str_eq(text, rules->text) && !rules->old_chains) {
        rules->old_chains = TAKE_PTR(rules->chains);
        t->needs_nft = true;
    }
    free(TAKE(rules->text, text));
    strv_free(TAKE(rules->chains, chains));
}

void rt_policy_table_set_rules(struct rt_policy_table *t, const char *namespace_, const struct rt_policy_rule *rules,
                               size_t len)
{
    struct namespace_rules *entry = map_get(&t->namespaces, namespace_);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    char **chains = strv_new();

    if (!entry) {
        entry = NEW(struct namespace_rules);
        entry->chains = strv_new();
        (void)map_put(&t->namespaces, namespace_, entry);
    }
    policy_rules_write_namespace(namespace_, rules, len, &chains, &text);
    namespace_rules_replace(t, entry, xstrdup(buf_str(&text)), chains);
}

void rt_policy_table_remove_rules(struct rt_policy_table *t, const char *namespace_)
{
    struct namespace_rules *rules = map_get(&t->namespaces, namespace_);

    if (rules)
        namespace_rules_replace(t, rules, NULL, strv_new());
}

/* ---- The table ---- */

struct rt_policy_table *rt_policy_table_new(void)
{
    struct rt_policy_table *t = NEW(struct rt_policy_table);

    list_init(&t->sets);
    list_init(&t->changed_elements);
    t->dispatch[RT_INGRESS] = policy_set_add_fixed(t, "ingress");
    t->dispatch[RT_EGRESS] = policy_set_add_fixed(t, "egress");
    t->hairpin = policy_set_add_fixed(t, "hairpin");
    t->isolated_links = policy_set_add_fixed(t, "isolated");
    t->link_addresses = policy_set_add_fixed(t, "addresses");
    t->isolated_links->in_bridge_table = t->link_addresses->in_bridge_table = true;
    return t;
}

struct rt_policy_table *rt_policy_table_free(struct rt_policy_table *t)
{
    if (!t)
        return NULL;
    list_destroy(&t->sets, struct rt_policy_set, node, policy_set_free);
    map_destroy(&t->namespaces, namespace_rules_free);
    free(t);
    return NULL;
}

bool policy_table_is_empty(const struct rt_policy_table *t)
{
    const struct namespace_rules *rules;

    map_each(rules, &t->namespaces)
        if (rules->text)
            return false;
    return true;
}

bool policy_table_has_changes(const struct rt_policy_table *t)
{
    return t->needs_nft || !list_empty(&t->changed_elements);
}

void policy_table_mark_committed(struct rt_policy_table *t)
{
    struct namespace_rules *rules;
    struct policy_element *e;
    struct rt_policy_set *set;
    const char *name;

    list_each(e, &t->changed_elements, struct policy_element, changed) {
        list_remove(&e->changed);
        e->is_committed = true;
        if (!e->count)
            policy_element_free(e);
    }
    if (!TAKE(t->needs_nft, false))
        return;
    list_each(set, &t->sets, struct rt_policy_set, node) {
        set->is_committed = true;
        if (set->is_removed)
            policy_set_free(set);
    }
    map_each_entry(name, rules, &t->namespaces) {
        rules->old_chains = strv_free(rules->old_chains);
        if (!rules->text)
            namespace_rules_free(map_remove(&t->namespaces, name));
    }
}

/* ---- Output. Elements are deleted before others are added, because a key can move to another chain. ---- */

static char *element_set_name(const struct policy_element *e)
{
    return xasprintf("%s%s", e->set->name, !e->key.address_len ? "" : e->key.address_len == 4 ? "-v4" : "-v6");
}

static void element_encode(const struct policy_element *e, struct nft_transaction *t)
{
    AUTO(free) char *set = element_set_name(e);
    struct nft_set_element element = { .key = e->key.bytes, .key_len = e->key.len };
    const char *verdict = strstr(e->text, GOTO);

    if (!e->count) {
        nft_transaction_delete_element(t, set, &element);
        return;
    }
    element.chain = verdict ? verdict + strlen(GOTO) : NULL;
    nft_transaction_add_element(t, set, &element);
}

bool policy_table_encode_changes(const struct rt_policy_table *t, struct nft_transaction *inet,
                                 struct nft_transaction *bridge)
{
    const struct policy_element *e;

    if (t->needs_nft || list_len(&t->changed_elements) > LIMIT_POLICY_INLINE_CHANGES)
        return false;
    for (int adds = 0; adds <= 1; adds++)
        list_each(e, &t->changed_elements, struct policy_element, changed)
            if ((e->count > 0) == adds)
                element_encode(e, e->set->in_bridge_table ? bridge : inet);
    return true;
}

static void element_write(const struct policy_element *e, const char *table, struct buf *out)
{
    AUTO(free) char *set = element_set_name(e);

    buf_printf(out, "%s element %s %s %s { %s" ELEMENTS_END, e->count ? "add" : "delete",
               e->set->in_bridge_table ? "bridge" : "inet", table, set, e->text);
}

/* nft reads one command with many elements three times as fast as one command for each. */
static void policy_set_write(const struct rt_policy_set *set, size_t address_len, const char *table, struct buf *out)
{
    const struct policy_element *e;
    size_t len = 0;

    map_each(e, &set->elements) {
        if (!e->count || e->key.address_len != address_len)
            continue;
        if (len++ % ELEMENTS_PER_COMMAND == 0) {
            element_write(e, table, out);
            continue;
        }
        out->len -= strlen(ELEMENTS_END);
        buf_printf(out, ", %s" ELEMENTS_END, e->text);
    }
}

static void write_definitions(const struct rt_policy_table *t, const char *name, bool all, struct buf *out)
{
    const struct namespace_rules *rules;
    const struct rt_policy_set *set;

    buf_printf(out, "table inet %s {\n", name);
    list_each(set, &t->sets, struct rt_policy_set, node) {
        const char *port = set->has_ports ? " . inet_service" : "";

        if (!set->is_fixed && !set->is_removed && (all || !set->is_committed))
            buf_printf(out, "set %s-v4 { type ipv4_addr%s; }\nset %s-v6 { type ipv6_addr%s; }\n", set->name, port,
                       set->name, port);
    }
    map_each(rules, &t->namespaces)
        if (rules->text && (all || rules->old_chains))
            buf_puts(out, rules->text);
    buf_puts(out, "}\n");
}

/* Deleting a missing table fails, so it is created first. */
void policy_table_write_deletion(const char *name, struct buf *out)
{
    buf_printf(out, "table inet %s\ndelete table inet %s\n", name, name);
    buf_printf(out, "table bridge %s\ndelete table bridge %s\n", name, name);
}

void policy_table_write(const struct rt_policy_table *t, const char *name, const char *bridge, struct buf *out)
{
    static const size_t address_lens[] = { 0, 4, 16 };
    const struct rt_policy_set *set;

    policy_table_write_deletion(name, out);
    policy_rules_write_base(name, bridge, out);
    write_definitions(t, name, true, out);
    list_each(set, &t->sets, struct rt_policy_set, node)
        for (size_t i = 0; i < ARRAY_LEN(address_lens); i++)
            policy_set_write(set, address_lens[i], name, out);
}

static void write_unused_deletions(const struct rt_policy_table *t, const char *name, struct buf *out)
{
    const struct namespace_rules *rules;
    const struct rt_policy_set *set;

    map_each(rules, &t->namespaces)
        for (char **chain = rules->old_chains; chain && *chain; chain++)
            if (!strv_has(rules->chains, *chain))
                buf_printf(out, "delete chain inet %s %s\n", name, *chain);
    list_each(set, &t->sets, struct rt_policy_set, node)
        if (set->is_removed)
            buf_printf(out, "delete set inet %s %s-v4\ndelete set inet %s %s-v6\n", name, set->name, name, set->name);
}

void policy_table_write_changes(const struct rt_policy_table *t, const char *name, struct buf *out)
{
    const struct namespace_rules *rules;
    const struct policy_element *e;

    map_each(rules, &t->namespaces)
        for (char **chain = rules->old_chains; chain && *chain; chain++)
            buf_printf(out, "flush chain inet %s %s\n", name, *chain);
    write_definitions(t, name, false, out);
    for (int adds = 0; adds <= 1; adds++)
        list_each(e, &t->changed_elements, struct policy_element, changed)
            if ((e->count > 0) == adds)
                element_write(e, name, out);
    write_unused_deletions(t, name, out);
}
