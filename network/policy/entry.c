/* SPDX-License-Identifier: Apache-2.0 */
#include "entry.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "stored.h"

enum { NAME_BYTES_MAX = 120, TERM_BYTES = 16 };

/* ---- The parts of a policy ---- */

static bool policy_has_direction(const struct k8s_network_policy *policy, enum rt_policy_direction direction)
{
    if (!policy->spec.policy_types.len)
        return direction == RT_INGRESS || policy->spec.egress.len;
    return STRINGS_HAVE(policy->spec.policy_types, direction == RT_INGRESS ? "Ingress" : "Egress");
}

struct policy_rule_list policy_entry_rules(const struct policy_entry *entry, enum rt_policy_direction direction)
{
    const struct k8s_network_policy_spec *spec = &entry->policy->spec;

    if (!entry->has_direction[direction])
        return (struct policy_rule_list){ .len = 0 };
    if (direction == RT_INGRESS)
        return (struct policy_rule_list){ spec->ingress.items, spec->ingress.len };
    return (struct policy_rule_list){ spec->egress.items, spec->egress.len };
}

struct policy_peer_list policy_rule_peers(const struct k8s_network_policy_rule *rule,
                                          enum rt_policy_direction direction)
{
    if (direction == RT_INGRESS)
        return (struct policy_peer_list){ rule->from.items, rule->from.len };
    return (struct policy_peer_list){ rule->to.items, rule->to.len };
}

static unsigned peers_needed_by(const struct k8s_network_policy_peer *peer)
{
    const struct k8s_label_selector *namespaces = peer->namespace_selector;

    if (namespaces && (namespaces->match_labels.len || namespaces->match_expressions.len))
        return PEERS_PODS | PEERS_NAMESPACES;
    return namespaces || peer->pod_selector ? PEERS_PODS : 0;
}

/* ---- Its size ---- */

static void size_add_term(struct policy_size *size, const char *text)
{
    size->of[POLICY_TERMS]++;
    size->of[POLICY_BYTES] += TERM_BYTES + strlen(str_or(text, ""));
}

static void size_add_selector(struct policy_size *size, const struct k8s_label_selector *selector)
{
    if (!selector)
        return;
    for (size_t i = 0; i < selector->match_labels.len; i++) {
        size_add_term(size, selector->match_labels.items[i].key);
        size_add_term(size, selector->match_labels.items[i].value);
    }
    for (size_t i = 0; i < selector->match_expressions.len; i++) {
        const struct k8s_label_selector_requirement *r = &selector->match_expressions.items[i];

        size_add_term(size, r->key);
        for (size_t k = 0; k < r->values.len; k++)
            size_add_term(size, r->values.items[k]);
    }
}

static void entry_add_peer(struct policy_entry *entry, const struct k8s_network_policy_peer *peer,
                           struct rt_policy_rule_shape *shape)
{
    struct cidr cidr;

    if (peer->ip_block) {
        if (cidr_parse_network(peer->ip_block->cidr, &cidr) == 0)
            shape->cidrs[cidr.address_len == 16] += 1 + peer->ip_block->except.len;
        return;
    }
    shape->peers++;
    entry->needed_peers |= peers_needed_by(peer);
    size_add_selector(&entry->size, peer->namespace_selector);
    size_add_selector(&entry->size, peer->pod_selector);
}

static void entry_add_rule(struct policy_entry *entry, const struct k8s_network_policy_rule *rule,
                           enum rt_policy_direction direction, size_t name_bytes)
{
    const struct policy_peer_list peers = policy_rule_peers(rule, direction);
    struct rt_policy_rule_shape shape = { .name_bytes = name_bytes };

    for (size_t i = 0; i < peers.len; i++)
        entry_add_peer(entry, &peers.items[i], &shape);
    for (size_t i = 0; i < rule->ports.len; i++) {
        const struct k8s_int_or_string *port = &rule->ports.items[i].port;

        if (port->has && !port->is_int)
            shape.named_ports++;
        else
            shape.numbered_ports++;
    }
    if (direction == RT_EGRESS && shape.named_ports)
        entry->needed_peers |= PEERS_PODS;
    entry->size.of[POLICY_SELECTORS] += shape.peers + shape.named_ports;
    if (!shape.peers && !shape.cidrs[0] && !shape.cidrs[1])
        shape.peers = 1; /* Any peer is allowed, or none is valid. */
    const struct rt_policy_rule_size size = rt_policy_rule_size(&shape);

    entry->size.of[POLICY_RULES] += size.rules;
    entry->size.of[POLICY_CIDRS] += shape.cidrs[0] + shape.cidrs[1];
    entry->size.of[POLICY_CIDR_SETS] += size.sets;
    entry->size.of[POLICY_BYTES] += size.bytes;
}

static void entry_add_policy(struct policy_entry *entry, const struct k8s_network_policy *policy, size_t name_bytes)
{
    const struct k8s_label_selector *subjects = &policy->spec.pod_selector;

    entry->policy = policy;
    entry->subject_keys = subjects->match_labels.len + subjects->match_expressions.len;
    if (!entry->subject_keys)
        entry->subject_keys = 1;
    size_add_selector(&entry->size, subjects);
    if (entry->subject_keys <= LIMIT_POLICY_SUBJECT_KEYS &&
        entry->size.of[POLICY_TERMS] <= policy_class_limits[RT_POLICY_LARGE].of[POLICY_TERMS])
        entry->subjects = policy_selector_new(subjects);

    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        entry->has_direction[direction] = policy_has_direction(policy, direction);
        const struct policy_rule_list rules = policy_entry_rules(entry, direction);

        for (size_t i = 0; i < rules.len; i++)
            entry_add_rule(entry, &rules.items[i], direction, name_bytes);
    }
    if (entry->size.of[POLICY_RULES])
        entry->size.of[POLICY_SELECTORS]++;
}

struct policy_entry *policy_entry_new(const char *namespace_, const char *name, struct k8s_object *object)
{
    const size_t name_bytes = strnlen(namespace_, NAME_BYTES_MAX) + strnlen(name, NAME_BYTES_MAX);
    struct policy_entry *entry = NEW(struct policy_entry);

    *entry = (struct policy_entry){ .refs = 1, .object = k8s_object_ref(object), .name = xstrdup(name) };
    entry->decoded = stored_policy_decode(object);
    if (entry->decoded) {
        entry_add_policy(entry, k8s_object_get(entry->decoded), name_bytes);
    } else {
        entry->has_direction[RT_INGRESS] = true;
        entry->has_direction[RT_EGRESS] = true;
    }
    entry->cost = entry->subjects ? policy_size_cost(&entry->size) : UINT64_MAX;
    return entry;
}

struct policy_entry *policy_entry_unref(struct policy_entry *entry)
{
    if (!entry)
        return NULL;
    entry->refs--;
    if (entry->refs)
        return NULL;
    policy_selector_free(entry->subjects);
    k8s_object_unref(entry->decoded);
    k8s_object_unref(entry->object);
    free(entry->name);
    free(entry);
    return NULL;
}

/* ---- Snapshots ---- */

static int entry_compare(const void *left, const void *right)
{
    const struct policy_entry *a = *(struct policy_entry *const *)left;
    const struct policy_entry *b = *(struct policy_entry *const *)right;

    if (a->cost != b->cost)
        return a->cost < b->cost ? -1 : 1;
    return strcmp(a->name, b->name);
}

static void snapshot_limit_subjects(struct policy_snapshot *s)
{
    for (; s->matched_len < s->len; s->matched_len++) {
        const struct policy_entry *entry = s->entries[s->matched_len];

        if (!entry->subjects || s->subject_keys + entry->subject_keys > LIMIT_POLICY_SUBJECT_KEYS)
            break;
        s->subject_keys += entry->subject_keys;
    }
    for (size_t i = s->matched_len; i < s->len; i++)
        for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++)
            if (s->entries[i]->has_direction[direction])
                s->selects_all[direction] = true;
}

static void snapshot_limit_size(struct policy_snapshot *s)
{
    for (; s->fitting_len < s->matched_len; s->fitting_len++) {
        const struct policy_size *size = &s->entries[s->fitting_len]->size;

        s->excess = policy_size_excess(&s->size, size, &policy_class_limits[RT_POLICY_LARGE]);
        if (s->excess != POLICY_RESOURCE_NR)
            return;
        policy_size_add(&s->size, size);
    }
}

struct policy_snapshot policy_snapshot_take(const struct map *entries)
{
    struct policy_snapshot s = { .excess = POLICY_RESOURCE_NR };
    struct policy_entry *entry;

    s.entries = (struct policy_entry **)xcalloc(map_len(entries) + 1, sizeof(struct policy_entry *));
    map_each(entry, entries) {
        entry->refs++;
        s.entries[s.len++] = entry;
    }
    qsort((void *)s.entries, s.len, sizeof(struct policy_entry *), entry_compare);
    snapshot_limit_subjects(&s);
    snapshot_limit_size(&s);
    return s;
}

void policy_snapshot_done(struct policy_snapshot *s)
{
    for (size_t i = 0; i < s->len; i++)
        policy_entry_unref(s->entries[i]);
    free((void *)s->entries);
    *s = (struct policy_snapshot){ .len = 0 };
}

unsigned policy_snapshot_match(const struct policy_snapshot *s, const struct policy_pod *pod,
                               bool ret_is_selected[RT_DIRECTION_NR])
{
    unsigned peers = 0;

    memcpy(ret_is_selected, s->selects_all, sizeof(s->selects_all));
    for (size_t i = 0; i < s->matched_len; i++) {
        const struct policy_entry *entry = s->entries[i];

        if (!policy_selector_matches(entry->subjects, &pod->labels))
            continue;
        for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++)
            if (entry->has_direction[direction])
                ret_is_selected[direction] = true;
        if (i < s->fitting_len)
            peers |= entry->needed_peers;
    }
    return peers;
}
