/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.c - the order of a commit. Pure.
 *
 * A difference takes several transactions. No state between them drops what both the old and the new state allow:
 *
 *   1. Pods cease to be isolated, and sets gain and then lose members.
 *   2. New sets and chains are installed. Nothing uses them yet.
 *   3. One transaction for each namespace rewrites its entry chains.
 *   4. Pods become isolated.
 *   5. Unused chains and sets are deleted.
 *
 * Only steps 2 and 3 need nft. They avoid "add element", for which nft reads every interval set of the machine.
 */
#include "policy/kernel/commit.h"
#include <assert.h>

#include "base/mem.h"
#include "base/str.h"
#include "policy/kernel/namespace.h"
#include "policy/kernel/rules.h"

enum {
    STEP_WEIGHT = 1024,     /* about 30 ms of nft */
    SETS_PER_WEIGHT = 1024, /* With this many sets of pods, the kernel's search doubles the cost of a rule. */
    ELEMENTS_PER_PART = 512,
    ELEMENTS_PER_WEIGHT = 4, /* in a definition */
    SET_WEIGHT = 2,
    BLOCK_WEIGHT = 16,
    /* Netlink has no cost for each transaction, so the larger classes hold the lock for much less than a run of nft. */
    BACKGROUND_CHANGE_WEIGHT = 8,
};

/* ---- Sets ---- */

static bool is_in_bridge_table(const struct rt_policy_set *set)
{
    return set->type == POLICY_SET_LINKS || set->type == POLICY_SET_LINK_ADDRESSES;
}

static const char *family_name(const struct rt_policy_set *set)
{
    return is_in_bridge_table(set) ? "bridge" : "inet";
}

static const char *set_suffix(size_t address_len)
{
    if (!address_len)
        return "";
    return address_len == 4 ? "-v4" : "-v6";
}

/* Returns the address lengths of the kernel's sets, up to SIZE_MAX. */
static const size_t *set_address_lens(const struct rt_policy_set *set)
{
    static const size_t none[] = { 0, SIZE_MAX };
    static const size_t both[] = { 4, 16, SIZE_MAX };

    return set->type == POLICY_SET_LINKS ? none : both;
}

static void write_set_head(const struct rt_policy_set *set, size_t address_len, struct buf *out)
{
    const char *address = address_len == 4 ? "ipv4_addr" : "ipv6_addr";
    const bool is_map = set->type == POLICY_SET_DISPATCH || set->type == POLICY_SET_HOST_PORTS;

    buf_printf(out, "%s %s%s { type ", is_map ? "map" : "set", set->name, set_suffix(address_len));
    switch (set->type) {
    case POLICY_SET_PODS:
        buf_printf(out, "%s;", address);
        break;
    case POLICY_SET_PORTS:
        buf_printf(out, "%s . inet_service;", address);
        break;
    case POLICY_SET_DISPATCH:
        buf_printf(out, "%s : verdict;", address);
        break;
    case POLICY_SET_HAIRPIN:
        buf_printf(out, "%s . %s;", address, address);
        break;
    case POLICY_SET_LINKS:
        buf_puts(out, "ifname;");
        break;
    case POLICY_SET_LINK_ADDRESSES:
        buf_printf(out, "ifname . %s;", address);
        break;
    case POLICY_SET_HOST_PORTS:
        buf_printf(out, "%s . inet_proto . inet_service : %s . inet_service;", address, address);
        break;
    }
}

/* Declares the set with up to max_len of its elements from *position on, and returns their number. */
static size_t write_set_part(const struct rt_policy_set *set, size_t address_len, size_t *position, size_t max_len,
                             struct buf *out)
{
    size_t len = 0;

    write_set_head(set, address_len, out);
    while (len < max_len) {
        const struct policy_element *e = map_next_value(&set->elements, position, NULL);

        if (!e)
            break;
        if (!e->count || e->key.address_len != address_len)
            continue;
        buf_puts(out, len ? ", " : " elements = { ");
        buf_puts(out, e->text);
        len++;
    }
    buf_puts(out, len ? " }; }\n" : " }\n");
    return len;
}

static void write_set(const struct rt_policy_set *set, size_t max_len, struct buf *out)
{
    for (const size_t *address_len = set_address_lens(set); *address_len != SIZE_MAX; address_len++) {
        size_t position = 0;

        (void)write_set_part(set, *address_len, &position, max_len, out);
    }
}

/* ---- Whole tables ---- */

/* Deleting a missing table fails, so it is created first. */
void policy_write_deletion(const struct rt_policy_table *t, const char *name, struct buf *out)
{
    buf_printf(out, "table inet %s\ndelete table inet %s\n", name, name);
    if (!t->is_routed)
        buf_printf(out, "table bridge %s\ndelete table bridge %s\n", name, name);
}

static void declare_fixed_sets(const struct rt_policy_table *t, bool in_bridge_table, struct buf *out)
{
    const struct rt_policy_set *set;

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        list_each(set, &t->partitions[c].sets, struct rt_policy_set, node)
            if (policy_set_is_fixed(set) && is_in_bridge_table(set) == in_bridge_table)
                write_set(set, 0, out);
}

void policy_write_base(const struct rt_policy_table *t, const char *name, const char *bridge, struct buf *out)
{
    policy_write_deletion(t, name, out);
    buf_printf(out, "table inet %s {\n", name);
    declare_fixed_sets(t, false, out);
    policy_rules_write_inet(bridge, t->log_group, out);
    if (t->partitions[RT_POLICY_SMALL].host_ports)
        policy_rules_write_translation(bridge, out);
    buf_puts(out, "}\n");
    if (t->is_routed)
        return;
    buf_printf(out, "table bridge %s {\n", name);
    declare_fixed_sets(t, true, out);
    policy_rules_write_bridge(out);
    buf_puts(out, "}\n");
}

static void write_sets_of_table(const struct rt_policy_partition *p, bool in_bridge_table, struct buf *out)
{
    const struct rt_policy_set *set;

    list_each(set, &p->sets, struct rt_policy_set, node) {
        const bool is_wanted = set->state == POLICY_SET_NEW || set->state == POLICY_SET_COMMITTED;

        if (is_wanted && is_in_bridge_table(set) == in_bridge_table)
            write_set(set, SIZE_MAX, out);
    }
}

/* Within a block, nft creates all chains before the elements and rules that refer to them. */
void policy_write_partition(const struct rt_policy_partition *p, const char *name, struct buf *out)
{
    const struct policy_namespace_rules *rules;
    const struct policy_object *object;

    if (!map_len(&p->namespaces))
        return;
    buf_printf(out, "table inet %s {\n", name);
    write_sets_of_table(p, false, out);
    map_each(rules, &p->namespaces)
        if (rules->wanted)
            map_each(object, &rules->wanted->objects)
                buf_puts(out, object->text);
    buf_puts(out, "}\n");
    if (p->table->is_routed)
        return;
    buf_printf(out, "table bridge %s {\n", name);
    write_sets_of_table(p, true, out);
    buf_puts(out, "}\n");
}

/* ---- Differences of elements ---- */

/* Adding an element again does not renew its timeout, and deleting one fails if it is missing. */
static void mark_address_changed(const struct policy_key *key, struct nft_transaction *t)
{
    AUTO(free) char *set = xasprintf(POLICY_CHANGED_SET "%s", set_suffix(key->address_len));
    const struct nft_set_element element = { .key = key->bytes, .key_len = key->address_len };

    nft_transaction_add_element(t, set, &element);
    nft_transaction_delete_element(t, set, &element);
    nft_transaction_add_element(t, set, &element);
}

struct element_writer {
    struct policy_steps *steps;
    size_t weight;                  /* of each change */
    const struct policy_step *step; /* the one that has got the last element */
    struct map marked;              /* the addresses that this step adds to the changed ones */
};

static void mark_once_per_step(struct element_writer *w, struct policy_step *step, const struct policy_key *key)
{
    char address[2 * POLICY_KEY_BYTES + 1];

    assert(step);
    if (step != w->step) {
        map_done(&w->marked);
        w->marked = (struct map)MAP_INIT;
        w->step = step;
    }
    str_hex(key->bytes, key->address_len, address);
    if (map_get(&w->marked, address))
        return;
    (void)map_put(&w->marked, address, step);
    mark_address_changed(key, &step->inet);
    step->weight++;
}

static void add_element_change(struct element_writer *w, const struct policy_element *e)
{
    AUTO(free) char *set = xasprintf("%s%s", e->set->name, set_suffix(e->key.address_len));
    struct policy_step *step = policy_steps_reserve(w->steps, w->weight);
    struct nft_transaction *t = is_in_bridge_table(e->set) ? &step->bridge : &step->inet;
    struct nft_set_element element = { .key = e->key.bytes, .key_len = e->key.len };
    const char *verdict = strstr(e->text, POLICY_GOTO);

    if (w->steps->log)
        buf_printf(w->steps->log, "%s element %s %s %s { %s }\n", e->count ? "add" : "delete", family_name(e->set),
                   w->steps->table, set, e->text);
    if (e->count) {
        element.chain = verdict ? verdict + strlen(POLICY_GOTO) : NULL;
        element.value = e->key.value_len ? e->key.bytes + e->key.len : NULL;
        element.value_len = e->key.value_len;
        nft_transaction_add_element(t, set, &element);
        return;
    }
    nft_transaction_delete_element(t, set, &element);
    if (!policy_set_is_fixed(e->set))
        mark_once_per_step(w, step, &e->key);
}

enum element_change { ISOLATION_ENDS, MEMBER_COMES, MEMBER_GOES, ISOLATION_BEGINS };

static enum element_change change_of_element(const struct policy_element *e)
{
    if (policy_set_is_fixed(e->set))
        return e->count ? ISOLATION_BEGINS : ISOLATION_ENDS;
    return e->count ? MEMBER_COMES : MEMBER_GOES;
}

static void add_element_changes(const struct rt_policy_partition *p, enum element_change change,
                                struct policy_steps *steps)
{
    struct element_writer w = { .steps = steps, .weight = p->class_ == RT_POLICY_SMALL ? 1 : BACKGROUND_CHANGE_WEIGHT };
    const struct policy_element *e;

    list_each(e, &p->changed_elements, struct policy_element, changed)
        if (change_of_element(e) == change)
            add_element_change(&w, e);
    map_done(&w.marked);
}

/* ---- Differences of sets and chains ---- */

static void add_new_set(const struct rt_policy_set *set, struct policy_steps *steps)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (const size_t *address_len = set_address_lens(set); *address_len != SIZE_MAX; address_len++) {
        size_t position = 0;
        size_t len = ELEMENTS_PER_PART;

        while (len == ELEMENTS_PER_PART) {
            buf_clear(&text);
            len = write_set_part(set, *address_len, &position, ELEMENTS_PER_PART, &text);
            policy_steps_add_definition(steps, buf_str(&text), SET_WEIGHT + len / ELEMENTS_PER_WEIGHT);
        }
    }
}

static bool ruleset_has(const struct policy_ruleset *ruleset, const struct policy_object *object)
{
    return ruleset && map_get(&ruleset->objects, object->name);
}

/* New entry chains are declared first, because the other objects can refer to them. */
static void add_new_objects(const struct policy_namespace_rules *rules, struct policy_steps *steps)
{
    const struct policy_object *object;
    struct buf text = BUF_TEXT;

    map_each(object, &rules->wanted->objects)
        if (object->is_entry && !ruleset_has(rules->committed, object))
            buf_printf(&text, "add chain inet %s %s\n", steps->table, object->name);
    policy_steps_add_text(steps, &text, 1);
    map_each(object, &rules->wanted->objects)
        if (!object->is_entry && !ruleset_has(rules->committed, object))
            policy_steps_add_definition(steps, object->text, object->weight);
}

static void add_entry_switch(const struct policy_namespace_rules *rules, struct policy_steps *steps)
{
    const struct policy_object *object;
    AUTO(buf_done) struct buf chains = BUF_TEXT;
    struct buf text = BUF_TEXT;
    size_t weight = BLOCK_WEIGHT;

    map_each(object, &rules->wanted->objects) {
        const struct policy_object *old = rules->committed ? map_get(&rules->committed->objects, object->name) : NULL;

        if (!object->is_entry || (old && str_eq(old->text, object->text)))
            continue;
        if (old)
            buf_printf(&text, "flush chain inet %s %s\n", steps->table, object->name);
        buf_puts(&chains, object->text);
        weight += object->weight;
    }
    buf_printf(&text, "table inet %s {\n%s}\n", steps->table, buf_str(&chains));
    policy_steps_add_text(steps, &text, weight);
}

/* Chains are flushed before any is deleted, because they refer to each other and to the sets. */
enum removal { FLUSH_CHAIN, DELETE_CHAIN, DELETE_SET };

static void add_removal(enum removal removal, const char *name, size_t weight, struct policy_steps *steps)
{
    static const char *const commands[] = {
        [FLUSH_CHAIN] = "flush chain", [DELETE_CHAIN] = "delete chain", [DELETE_SET] = "delete set"
    };
    struct nft_transaction *t = &policy_steps_reserve(steps, weight)->inet;

    if (steps->log)
        buf_printf(steps->log, "%s inet %s %s\n", commands[removal], steps->table, name);
    if (removal == FLUSH_CHAIN)
        nft_transaction_flush(t, NFT_KIND_CHAIN, name);
    else
        nft_transaction_delete(t, removal == DELETE_SET ? NFT_KIND_SET : NFT_KIND_CHAIN, name);
}

/* Removing a rule costs a small fraction of adding it. */
static void add_object_removals(const struct policy_namespace_rules *rules, struct policy_steps *steps)
{
    const struct policy_object *object;

    for (enum removal removal = FLUSH_CHAIN; removal <= DELETE_SET; removal++)
        map_each(object, &rules->committed->objects)
            if (!ruleset_has(rules->wanted, object) && (object->kind == NFT_KIND_SET) == (removal == DELETE_SET))
                add_removal(removal, object->name, 1 + object->weight / 16, steps);
}

static void add_set_removal(const struct rt_policy_set *set, struct policy_steps *steps)
{
    for (const size_t *address_len = set_address_lens(set); *address_len != SIZE_MAX; address_len++) {
        AUTO(free) char *name = xasprintf("%s%s", set->name, set_suffix(*address_len));

        add_removal(DELETE_SET, name, 1, steps);
    }
}

static void add_new_rules(const struct rt_policy_partition *p, struct policy_steps *steps)
{
    const struct policy_namespace_rules *rules;
    const struct rt_policy_set *set;

    list_each(set, &p->sets, struct rt_policy_set, node)
        if (set->state == POLICY_SET_NEW)
            add_new_set(set, steps);
    map_each(rules, &p->namespaces) {
        if (rules->wanted && rules->wanted != rules->committed) {
            add_new_objects(rules, steps);
            add_entry_switch(rules, steps);
        }
    }
}

static void add_removals(const struct rt_policy_partition *p, struct policy_steps *steps)
{
    const struct policy_namespace_rules *rules;
    const struct rt_policy_set *set;

    map_each(rules, &p->namespaces)
        if (rules->committed && rules->wanted != rules->committed)
            add_object_removals(rules, steps);
    list_each(set, &p->sets, struct rt_policy_set, node)
        if (set->state == POLICY_SET_REMOVED)
            add_set_removal(set, steps);
}

void policy_add_changes(const struct rt_policy_partition *p, struct policy_steps *steps)
{
    steps->max_weight = STEP_WEIGHT / (1 + p->table->sets_len / SETS_PER_WEIGHT);
    add_element_changes(p, ISOLATION_ENDS, steps);
    add_element_changes(p, MEMBER_COMES, steps);
    add_element_changes(p, MEMBER_GOES, steps);
    if (p->has_changed_rules)
        add_new_rules(p, steps);
    add_element_changes(p, ISOLATION_BEGINS, steps);
    if (p->has_changed_rules)
        add_removals(p, steps);
}
