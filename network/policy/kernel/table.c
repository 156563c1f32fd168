/* SPDX-License-Identifier: Apache-2.0 */
#include "network/policy_table.h"

#include <assert.h>
#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"
#include "policy/kernel/namespace.h"
#include "policy/kernel/partition.h"
#include "policy/kernel/rules.h"
#include "services/kernel/elements.h"

/* ---- Sets ---- */

bool policy_set_is_fixed(const struct rt_policy_set *set)
{
    return set->type >= POLICY_SET_DISPATCH;
}

static struct rt_policy_set *policy_set_add(struct rt_policy_partition *p, enum policy_set_type type)
{
    struct rt_policy_set *set = NEW(struct rt_policy_set);

    set->partition = p;
    set->type = type;
    list_push_back(&p->sets, &set->node);
    p->table->sets_len++;
    return set;
}

static struct rt_policy_set *policy_set_add_fixed(struct rt_policy_partition *p, enum policy_set_type type,
                                                  const char *name)
{
    struct rt_policy_set *set = policy_set_add(p, type);

    (void)snprintf(set->name, sizeof(set->name), "%s%s", policy_class_prefixes[p->class_], name);
    set->state = POLICY_SET_COMMITTED;
    return set;
}

struct rt_policy_set *rt_policy_set_new(struct rt_policy_partition *p, bool has_ports)
{
    struct rt_policy_set *set = policy_set_add(p, has_ports ? POLICY_SET_PORTS : POLICY_SET_PODS);

    p->table->last_set_id++;
    (void)snprintf(set->name, sizeof(set->name), "%s-%" PRIu64, has_ports ? "ports" : "pods", p->table->last_set_id);
    return set;
}

static void policy_set_use(struct rt_policy_set *set)
{
    if (set->state != POLICY_SET_UNUSED)
        return;
    set->state = POLICY_SET_NEW;
    set->partition->has_changed_rules = true;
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
    set->partition->table->sets_len--;
    free(set);
}

void rt_policy_set_remove(struct rt_policy_set *set)
{
    struct policy_element *e;

    if (set->state != POLICY_SET_COMMITTED) {
        policy_set_free(set);
        return;
    }
    map_each(e, &set->elements)
        policy_element_free(e);
    set->state = POLICY_SET_REMOVED;
    set->partition->has_changed_rules = true;
}

/* ---- Elements ---- */

struct element_builder {
    struct policy_key key;
    struct buf text;
    const char *separator; /* before the next field; NULL: none */
};
#define ELEMENT_BUILDER ((struct element_builder){ .text = BUF_TEXT })

static void element_add_field(struct element_builder *b, const void *bytes, size_t len, const char *text)
{
    buf_printf(&b->text, "%s%s", str_or(b->separator, ""), text);
    b->separator = " . ";
    memcpy(b->key.bytes + b->key.len, bytes, len);
    b->key.len = (uint16_t)(b->key.len + (len + 3) / 4 * 4);
}

static void element_add_address(struct element_builder *b, const struct ip_address *address)
{
    element_add_field(b, address->bytes, address->len, IP_ADDRESS_TEXT(address));
    b->key.address_len = address->len;
}

static void element_add_port(struct element_builder *b, uint16_t port)
{
    AUTO(free) char *text = xasprintf("%d", port);
    const uint16_t bytes = htons(port);

    element_add_field(b, &bytes, sizeof(bytes), text);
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
    if (!e->count && !e->is_committed)
        policy_element_free(e);
    else if (set->state == POLICY_SET_COMMITTED && (e->count > 0) != e->is_committed)
        list_push_back(&set->partition->changed_elements, &e->changed);
}

static struct element_builder element_of_member(const struct rt_policy_set *set, const struct ip_endpoint *member)
{
    struct element_builder b = ELEMENT_BUILDER;

    element_add_address(&b, &member->address);
    if (set->type == POLICY_SET_PORTS)
        element_add_port(&b, member->port);
    return b;
}

void rt_policy_set_count(struct rt_policy_set *set, const struct ip_endpoint *member, int delta)
{
    struct element_builder b = element_of_member(set, member);

    element_count(&b, set, delta);
}

bool rt_policy_set_has(const struct rt_policy_set *set, const struct ip_endpoint *member)
{
    struct element_builder b = element_of_member(set, member);
    const struct policy_element *e = map_get(&set->elements, buf_str(&b.text));

    buf_done(&b.text);
    return e && e->count > 0;
}

void rt_policy_partition_isolate(struct rt_policy_partition *p, const struct rt_policy_isolation *isolation, int delta)
{
    AUTO(free) char *chain = policy_entry_chain(p->class_, isolation->namespace_, isolation->direction);
    struct element_builder b = ELEMENT_BUILDER;

    element_add_address(&b, &isolation->address);
    buf_printf(&b.text, POLICY_GOTO "%s", chain);
    element_count(&b, p->dispatch[isolation->direction], delta);
    if (!isolation->link)
        return;

    element_add_address(&b, &isolation->address);
    element_add_address(&b, &isolation->address);
    element_count(&b, p->hairpin, delta);
    if (isolation->direction != RT_INGRESS || p->table->is_routed)
        return;

    element_add_link(&b, isolation->link);
    element_count(&b, p->links, delta);

    element_add_link(&b, isolation->link);
    element_add_address(&b, &isolation->address);
    element_count(&b, p->link_addresses, delta);
}

void rt_policy_partition_translate(struct rt_policy_partition *p, const struct rt_policy_host_port *port, int delta)
{
    static const uint8_t protocols[] = { [RT_TCP] = IPPROTO_TCP, [RT_UDP] = IPPROTO_UDP, [RT_SCTP] = IPPROTO_SCTP };
    struct element_builder b = ELEMENT_BUILDER;

    element_add_address(&b, &port->host.address);
    element_add_field(&b, &protocols[port->protocol], 1, service_protocol_name(port->protocol));
    element_add_port(&b, port->host.port);
    const uint16_t key_len = b.key.len;

    b.separator = " : ";
    element_add_address(&b, &port->pod.address);
    element_add_port(&b, port->pod.port);
    b.key.value_len = (uint16_t)(b.key.len - key_len);
    b.key.len = key_len;
    element_count(&b, p->host_ports, delta);
}

/* ---- Rules ---- */

/* Takes the ruleset, which may be NULL. */
static void namespace_rules_replace(struct policy_namespace_rules *rules, struct policy_ruleset *ruleset)
{
    if (rules->wanted != rules->committed)
        policy_ruleset_free(rules->wanted);
    rules->wanted = ruleset;
    if (policy_ruleset_equal(ruleset, rules->committed)) {
        policy_ruleset_free(ruleset);
        rules->wanted = rules->committed;
    }
}

static void namespace_rules_free(struct policy_namespace_rules *rules)
{
    if (rules->wanted != rules->committed)
        policy_ruleset_free(rules->wanted);
    policy_ruleset_free(rules->committed);
    free(rules);
}

static void use_sets_of_rule(const struct rt_policy_rule *rule)
{
    policy_set_use(rule->subjects);
    for (size_t i = 0; i < rule->peers_len; i++)
        policy_set_use(rule->peers[i]);
    for (size_t i = 0; i < rule->ports_len; i++)
        if (rule->ports[i].named)
            policy_set_use(rule->ports[i].named);
}

void rt_policy_partition_set_rules(struct rt_policy_partition *p, const char *namespace_,
                                   const struct rt_policy_rule *rules, size_t len)
{
    struct policy_namespace_rules *entry = map_get(&p->namespaces, namespace_);

    if (!entry) {
        entry = NEW(struct policy_namespace_rules);
        (void)map_put(&p->namespaces, namespace_, entry);
    }
    for (size_t i = 0; i < len; i++)
        use_sets_of_rule(&rules[i]);
    namespace_rules_replace(entry, policy_ruleset_new(p->class_, namespace_, rules, len));
    p->has_changed_rules |= entry->wanted != entry->committed;
}

void rt_policy_partition_remove_rules(struct rt_policy_partition *p, const char *namespace_)
{
    struct policy_namespace_rules *entry = map_get(&p->namespaces, namespace_);

    if (!entry)
        return;
    namespace_rules_replace(entry, NULL);
    p->has_changed_rules = true;
}

/* ---- Generations ---- */

bool policy_partition_has_changes(const struct rt_policy_partition *p)
{
    return p->has_changed_rules || !list_empty(&p->changed_elements);
}

static void mark_rules_committed(struct rt_policy_partition *p)
{
    struct policy_namespace_rules *rules;
    struct policy_element *e;
    struct rt_policy_set *set;
    const char *name;

    list_each(set, &p->sets, struct rt_policy_set, node) {
        if (set->state == POLICY_SET_REMOVED) {
            policy_set_free(set);
        } else if (set->state == POLICY_SET_NEW) {
            set->state = POLICY_SET_COMMITTED;
            map_each(e, &set->elements)
                e->is_committed = true;
        }
    }
    map_each_entry(name, rules, &p->namespaces) {
        if (rules->committed != rules->wanted)
            policy_ruleset_free(rules->committed);
        rules->committed = rules->wanted;
        if (!rules->wanted)
            namespace_rules_free(map_remove(&p->namespaces, name));
    }
    p->has_changed_rules = false;
}

void policy_partition_begin_commit(struct rt_policy_partition *p)
{
    struct policy_element *e;

    p->started++;
    p->is_committing = true;
    p->last_commit_had_rules = p->has_changed_rules;
    list_each(e, &p->changed_elements, struct policy_element, changed) {
        list_remove(&e->changed);
        e->is_committed = true;
        if (!e->count)
            policy_element_free(e);
    }
    if (p->has_changed_rules)
        mark_rules_committed(p);
}

void policy_partition_end_commit(struct rt_policy_partition *p, bool has_succeeded)
{
    if (p->is_committing && has_succeeded)
        p->installed = p->started;
    p->is_committing = false;
}

uint64_t rt_policy_partition_generation(const struct rt_policy_partition *p)
{
    return policy_partition_has_changes(p) ? p->started + 1 : p->started;
}

/* A generation whose changes were undone is never committed. */
bool rt_policy_partition_is_installed(const struct rt_policy_partition *p, uint64_t generation)
{
    return p->installed >= generation || p->installed == rt_policy_partition_generation(p);
}

bool rt_policy_partition_is_busy(const struct rt_policy_partition *p)
{
    if (p->is_committing || p->has_changed_rules)
        return true;
    return p->last_commit_had_rules && !list_empty(&p->changed_elements);
}

/* ---- The table ---- */

struct rt_policy_table *rt_policy_table_new(void)
{
    struct rt_policy_table *t = NEW(struct rt_policy_table);

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        struct rt_policy_partition *p = &t->partitions[c];

        *p = (struct rt_policy_partition){ .table = t, .class_ = c, .started = 1, .installed = 1 };
        list_init(&p->sets);
        list_init(&p->changed_elements);
        for (enum rt_policy_direction d = 0; d < RT_DIRECTION_NR; d++)
            p->dispatch[d] = policy_set_add_fixed(p, POLICY_SET_DISPATCH, policy_direction_names[d]);
        p->hairpin = policy_set_add_fixed(p, POLICY_SET_HAIRPIN, "hairpin");
        p->links = policy_set_add_fixed(p, POLICY_SET_LINKS, "isolated");
        p->link_addresses = policy_set_add_fixed(p, POLICY_SET_LINK_ADDRESSES, "addresses");
    }
    return t;
}

struct rt_policy_table *rt_policy_table_free(struct rt_policy_table *t)
{
    if (!t)
        return NULL;
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        list_destroy(&t->partitions[c].sets, struct rt_policy_set, node, policy_set_free);
        map_destroy(&t->partitions[c].namespaces, namespace_rules_free);
    }
    free(t);
    return NULL;
}

void rt_policy_table_set_log_group(struct rt_policy_table *t, uint16_t group)
{
    t->log_group = group;
}

void rt_policy_table_enable_translation(struct rt_policy_table *t)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        t->partitions[c].host_ports = policy_set_add_fixed(&t->partitions[c], POLICY_SET_HOST_PORTS, "host-ports");
}

struct rt_policy_partition *rt_policy_table_partition(struct rt_policy_table *t, enum rt_policy_class class_)
{
    return &t->partitions[class_];
}

bool policy_table_is_empty(const struct rt_policy_table *t)
{
    const struct policy_namespace_rules *rules;

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        map_each(rules, &t->partitions[c].namespaces)
            if (rules->wanted)
                return false;
    return true;
}
