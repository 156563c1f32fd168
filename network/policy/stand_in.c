/* SPDX-License-Identifier: Apache-2.0 */
/* stand_in.c - reads the policies themselves, because a placeholder that has lent its address is in no set. Pure. */
#include "stand_in.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/str.h"
#include "explain.h"
#include "k8s/label_selector.h"
#include "plan_private.h"

enum { WORK_PER_REMEDY = 200 };

struct rule_ref {
    const struct policy_entry *entry;
    const struct k8s_network_policy_rule *spec;
};

/* The examination of one direction of one namespace. */
struct survey {
    const struct policy_stand_ins *stand_ins;
    const struct policy_pod *stand_in;
    const struct policy_namespace *ns;
    enum rt_policy_direction direction;
    struct rule_ref *open; /* the rules that admit the stand-in */
    size_t open_len, open_cap;
    size_t work;
};

bool policy_has_stand_ins(const struct policy_stand_ins *stand_ins)
{
    return stand_ins->are_placeholders || stand_ins->outer_address.len;
}

/* Returns NULL while the stand-in is unknown, and if it has no label by which a policy could select it. */
static const struct policy_pod *find_stand_in(const struct policy_plan *plan, const struct policy_stand_ins *stand_ins,
                                              const struct policy_pod *pod)
{
    if (stand_ins->are_placeholders)
        return policy_pod_lender(pod);
    const struct policy_address_claim *outer = policy_owners_find(&plan->owners, &stand_ins->outer_address);

    return outer && json_map_get(&outer->pod->labels, POLICY_NAME_LABEL) ? outer->pod : NULL;
}

/* ---- Peers ---- */

static bool survey_matches(struct survey *s, const struct k8s_label_selector *selector, const struct json_map *labels)
{
    s->work += 1 + selector->match_labels.len + selector->match_expressions.len;
    for (size_t i = 0; i < selector->match_expressions.len; i++)
        s->work += selector->match_expressions.items[i].values.len;
    return k8s_label_selector_matches(selector, labels);
}

static bool peer_selects(struct survey *s, const struct k8s_network_policy_peer *peer, const struct policy_pod *pod)
{
    const struct peer_namespace *ns = K8S_OBJECT_AS(pod->ns->object, peer_namespace);

    s->work++;
    if (peer->ip_block)
        return false;
    if (!peer->namespace_selector)
        return pod->ns == s->ns && peer->pod_selector && survey_matches(s, peer->pod_selector, &pod->labels);
    if (!ns || !survey_matches(s, peer->namespace_selector, &ns->metadata.labels))
        return false;
    return !peer->pod_selector || survey_matches(s, peer->pod_selector, &pod->labels);
}

static bool rule_selects(struct survey *s, const struct k8s_network_policy_rule *rule, const struct policy_pod *pod)
{
    const struct policy_peer_list peers = policy_rule_peers(rule, s->direction);

    for (size_t i = 0; i < peers.len; i++)
        if (peer_selects(s, &peers.items[i], pod))
            return true;
    return false;
}

static bool range_contains(const char *text, const struct ip_address *address)
{
    struct cidr range;

    return cidr_parse_network(text, &range) == 0 && cidr_contains(&range, address->bytes, address->len);
}

static bool ip_block_contains(struct survey *s, const struct k8s_ip_block *block, const struct ip_address *address)
{
    s->work += POLICY_WORK_PER_MEMBER * (1 + block->except.len);
    for (size_t i = 0; i < block->except.len; i++)
        if (range_contains(block->except.items[i], address))
            return false;
    return range_contains(block->cidr, address);
}

/* With Cilium, an ipBlock matches no pod. */
static bool rule_admits_stand_in(struct survey *s, const struct k8s_network_policy_rule *rule)
{
    const struct policy_peer_list peers = policy_rule_peers(rule, s->direction);

    for (size_t i = 0; !s->stand_ins->are_placeholders && i < peers.len; i++)
        if (peers.items[i].ip_block && ip_block_contains(s, peers.items[i].ip_block, &s->stand_ins->outer_address))
            return true;
    return !peers.len || rule_selects(s, rule, s->stand_in);
}

static void survey_find_open_rules(struct survey *s)
{
    for (size_t e = 0; e < s->ns->snapshot.fitting_len; e++) {
        const struct policy_entry *entry = s->ns->snapshot.entries[e];
        const struct policy_rule_list rules = policy_entry_rules(entry, s->direction);

        s->work += 1 + rules.len;
        for (size_t i = 0; i < rules.len; i++) {
            if (!rule_admits_stand_in(s, &rules.items[i]))
                continue;
            s->open = xgrow(s->open, &s->open_cap, s->open_len + 1, sizeof(*s->open));
            s->open[s->open_len++] = (struct rule_ref){ entry, &rules.items[i] };
        }
    }
}

/* ---- Ports ---- */

struct port_range {
    const char *protocol; /* NULL stands for all protocols. */
    int32_t first, last;
};

/* Returns false if the server has no port with that name. */
static bool resolve_port(const struct k8s_network_policy_port *spec, const struct policy_pod *server,
                         struct port_range *ret)
{
    *ret = (struct port_range){ str_or(spec->protocol, "TCP"), 1, UINT16_MAX };
    if (!spec->port.has)
        return true;
    if (spec->port.is_int) {
        ret->first = spec->port.i;
        ret->last = spec->end_port.has ? spec->end_port.value : spec->port.i;
        return true;
    }
    const size_t i = policy_pod_find_port(server, spec->port.s);
    const struct k8s_container_port *port = i < server->named_ports_len ? server->named_ports[i] : NULL;

    if (!port || !str_eq(port->name, spec->port.s) || !str_eq(str_or(port->protocol, "TCP"), ret->protocol))
        return false;
    ret->first = port->container_port;
    ret->last = port->container_port;
    return true;
}

static bool rule_covers_range(struct survey *s, const struct k8s_network_policy_rule *rule,
                              const struct policy_pod *server, const struct port_range *wanted)
{
    struct port_range range;

    s->work += rule->ports.len;
    for (size_t i = 0; i < rule->ports.len; i++) {
        if (!resolve_port(&rule->ports.items[i], server, &range) || !str_eq(range.protocol, wanted->protocol))
            continue;
        if (range.first <= wanted->first && wanted->last <= range.last)
            return true;
    }
    return !rule->ports.len;
}

static bool entry_selects(struct survey *s, const struct policy_entry *entry, const struct policy_pod *pod)
{
    s->work += policy_selector_match_cost(entry->subjects, &pod->labels);
    return policy_selector_matches(entry->subjects, &pod->labels);
}

static bool subject_admits_stand_in(struct survey *s, const struct policy_pod *subject, const struct port_range *wanted)
{
    const struct policy_pod *server = s->direction == RT_INGRESS ? subject : s->stand_in;

    for (size_t i = 0; i < s->open_len; i++)
        if (entry_selects(s, s->open[i].entry, subject) && rule_covers_range(s, s->open[i].spec, server, wanted))
            return true;
    return false;
}

/* ---- Gaps ---- */

/* Nobody connects to the addresses of the private bridge. */
static bool direction_has_gaps(const struct policy_stand_ins *stand_ins, enum rt_policy_direction direction)
{
    return stand_ins->are_placeholders || direction == RT_INGRESS;
}

/* Another virtual node knows who has a placeholder's address. */
static bool subject_sees_stand_in(const struct policy_stand_ins *stand_ins, const struct policy_pod *subject)
{
    if (subject->is_local || subject->is_placeholder)
        return false;
    return !stand_ins->are_placeholders || !policy_pod_lender(subject);
}

static bool subject_has_gap(struct survey *s, const struct k8s_network_policy_rule *rule,
                            const struct policy_pod *subject, const struct policy_pod *pod)
{
    const struct policy_pod *server = s->direction == RT_INGRESS ? subject : pod;
    struct port_range wanted = { .protocol = NULL };

    if (!rule->ports.len)
        return !subject_admits_stand_in(s, subject, &wanted);
    for (size_t i = 0; i < rule->ports.len && s->work <= POLICY_WORK_PER_UPDATE; i++) {
        s->work++;
        if (resolve_port(&rule->ports.items[i], server, &wanted) && !subject_admits_stand_in(s, subject, &wanted))
            return true;
    }
    return false;
}

static bool rule_has_gap(struct survey *s, struct rule_ref rule, const struct policy_pod *pod)
{
    const struct policy_pod *subject;

    map_each(subject, &s->ns->pods) {
        s->work++;
        if (s->work > POLICY_WORK_PER_UPDATE)
            return false;
        if (!subject_sees_stand_in(s->stand_ins, subject) || !entry_selects(s, rule.entry, subject))
            continue;
        if (subject_has_gap(s, rule.spec, subject, pod))
            return true;
    }
    return false;
}

/* ---- Remedies ---- */

/* A placeholder has no named ports, so an egress rule gets their numbers. Returns the number of ports. */
static size_t copy_ports(const struct survey *s, const struct k8s_network_policy_rule *rule,
                         const struct policy_pod *pod, struct k8s_network_policy_port *ret)
{
    struct port_range range;
    size_t len = 0;

    for (size_t i = 0; i < rule->ports.len; i++) {
        struct k8s_network_policy_port port = rule->ports.items[i];

        if (s->direction == RT_EGRESS && port.port.has && !port.port.is_int) {
            if (!resolve_port(&port, pod, &range))
                continue;
            port.port = (struct k8s_int_or_string){ .has = true, .is_int = true, .i = range.first };
        }
        ret[len++] = port;
    }
    return len;
}

/* The name follows from the content, so that one remedy never replaces another. */
static char *encode_remedy(const char *namespace_, const struct k8s_network_policy_spec *spec)
{
    struct buf json = BUF_TEXT;

    (void)json_encode(&k8s_network_policy_spec_type, spec, &json); /* The buffer has no limit. */
    AUTO(free) char *name = xasprintf("admit-virtual-nodes-%08" PRIx32, (uint32_t)str_hash(json.data, json.len));
    const struct k8s_network_policy policy = { .kind = "NetworkPolicy",
                                               .api_version = "networking.k8s.io/v1",
                                               .metadata = { .name = name, .namespace = namespace_ },
                                               .spec = *spec };

    buf_clear(&json);
    (void)json_encode(&k8s_network_policy_type, &policy, &json);
    return buf_take(&json);
}

static char *remedy_json(const struct survey *s, struct rule_ref rule, const struct policy_pod *pod)
{
    const struct json_pair namespace_label = { "kubernetes.io/metadata.name", s->stand_in->namespace_ };
    const struct json_pair pod_label = { POLICY_NAME_LABEL, json_map_get(&s->stand_in->labels, POLICY_NAME_LABEL) };
    const struct k8s_label_selector namespaces = { .match_labels = { &namespace_label, 1 } };
    const struct k8s_label_selector pods = { .match_labels = { &pod_label, 1 } };
    const struct k8s_network_policy_peer peer = { .namespace_selector = &namespaces, .pod_selector = &pods };
    const bool is_ingress = s->direction == RT_INGRESS;
    const char *const type = is_ingress ? "Ingress" : "Egress";
    AUTO(free) struct k8s_network_policy_port *ports = xcalloc(rule.spec->ports.len + 1, sizeof(*ports));
    const struct k8s_network_policy_rule admission = { .ports = { ports, copy_ports(s, rule.spec, pod, ports) },
                                                       .from = { &peer, is_ingress },
                                                       .to = { &peer, !is_ingress } };
    const struct k8s_network_policy_spec spec = { .pod_selector = rule.entry->policy->spec.pod_selector,
                                                  .ingress = { &admission, is_ingress },
                                                  .egress = { &admission, !is_ingress },
                                                  .policy_types = { &type, 1 } };

    return encode_remedy(s->ns->name, &spec);
}

/* ---- All local pods ---- */

struct search {
    const struct policy_pod **pods; /* the local ones */
    size_t len, cap;
    policy_remedy_fn fn;
    void *user;
};

static void search_add_pod(void *user, struct policy_pod *pod)
{
    struct search *search = user;

    if (!pod->is_local)
        return;
    search->pods = (const struct policy_pod **)xgrow((void *)search->pods, &search->cap, search->len + 1,
                                                     sizeof(struct policy_pod *));
    search->pods[search->len++] = pod;
}

static bool gap_depends_on_pod(const struct survey *s, const struct k8s_network_policy_rule *rule)
{
    for (size_t i = 0; s->direction == RT_EGRESS && i < rule->ports.len; i++)
        if (rule->ports.items[i].port.has && !rule->ports.items[i].port.is_int)
            return true;
    return false;
}

static void search_rule(const struct search *search, struct survey *s, struct rule_ref rule)
{
    const bool depends_on_pod = gap_depends_on_pod(s, rule.spec);

    for (size_t i = 0; i < search->len && s->work <= POLICY_WORK_PER_UPDATE; i++) {
        const struct policy_pod *pod = search->pods[i];

        if (!rule_selects(s, rule.spec, pod))
            continue;
        if (!rule_has_gap(s, rule, pod)) {
            if (depends_on_pod)
                continue;
            return;
        }
        AUTO(free) char *json = remedy_json(s, rule, pod);

        s->work += WORK_PER_REMEDY + strlen(json) / 4;
        search->fn(search->user, &(struct policy_remedy){ pod, s->ns->name, rule.entry->name, s->direction, json });
    }
}

/* Returns its work. */
static size_t search_direction(const struct search *search, struct survey s)
{
    survey_find_open_rules(&s);
    for (size_t e = 0; e < s.ns->snapshot.fitting_len; e++) {
        const struct policy_entry *entry = s.ns->snapshot.entries[e];
        const struct policy_rule_list rules = policy_entry_rules(entry, s.direction);

        for (size_t i = 0; i < rules.len; i++)
            search_rule(search, &s, (struct rule_ref){ entry, &rules.items[i] });
    }
    free(s.open);
    return s.work;
}

/* Returns the next position. s has the stand-in. */
static size_t search_namespaces(const struct search *search, const struct policy_plan *plan, struct survey s,
                                size_t position)
{
    const struct policy_namespace *ns;
    size_t index = 0;
    size_t work = 0;

    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        if (work > POLICY_WORK_PER_UPDATE)
            return index;
        index++;
        if (index <= position || !ns->subjects || list_linked(&ns->dirty))
            continue;
        s.ns = ns;
        for (s.direction = 0; s.direction < RT_DIRECTION_NR; s.direction++)
            if (direction_has_gaps(s.stand_ins, s.direction))
                work += search_direction(search, s);
    }
    return 0;
}

/* All placeholders of a node come from one Deployment, so any stands for the others. */
size_t policy_plan_find_remedies(const struct policy_plan *plan, const struct policy_stand_ins *stand_ins,
                                 size_t position, policy_remedy_fn fn, void *user)
{
    struct search search = { .fn = fn, .user = user };
    struct survey s = { .stand_ins = stand_ins };

    policy_plan_each_pod(plan, search_add_pod, &search);
    for (size_t i = 0; i < search.len && !s.stand_in; i++)
        s.stand_in = find_stand_in(plan, stand_ins, search.pods[i]);
    const size_t next = s.stand_in && s.stand_in->ns->object ? search_namespaces(&search, plan, s, position) : 0;

    free((void *)search.pods);
    return next;
}

/* ---- One flow ---- */

static struct port_range port_of_flow(const struct rt_policy_flow *flow)
{
    static const char *const protocols[] = { [RT_TCP] = "TCP", [RT_UDP] = "UDP", [RT_SCTP] = "SCTP" };

    if (!flow->server.port)
        return (struct port_range){ .protocol = NULL };
    return (struct port_range){ protocols[flow->protocol], flow->server.port, flow->server.port };
}

char *policy_plan_remedy_for_flow(const struct policy_plan *plan, const struct policy_stand_ins *stand_ins,
                                  enum rt_policy_direction direction, const struct rt_policy_flow *flow,
                                  const struct policy_reason *allowed_by)
{
    const struct policy_pod *client = policy_plan_find_owner(plan, &flow->client);
    const struct policy_pod *server = policy_plan_find_owner(plan, &flow->server.address);
    const struct policy_pod *subject = direction == RT_INGRESS ? server : client;
    const struct policy_pod *pod = direction == RT_INGRESS ? client : server;

    if (!policy_has_stand_ins(stand_ins) || !direction_has_gaps(stand_ins, direction))
        return NULL;
    if (!pod || !pod->is_local || !subject || !subject_sees_stand_in(stand_ins, subject))
        return NULL;
    struct survey s = { stand_ins, find_stand_in(plan, stand_ins, pod), subject->ns, .direction = direction };

    /* Until its rules have settled, the reason can be from an earlier version of a policy. */
    if (!s.stand_in || list_linked(&s.ns->dirty) || list_linked(&s.ns->moving))
        return NULL;
    const struct policy_entry *entry = map_get(&s.ns->policies, allowed_by->policy);
    const struct rule_ref rule = { entry, &policy_entry_rules(entry, direction).items[allowed_by->rule_index] };
    const struct port_range wanted = port_of_flow(flow);

    survey_find_open_rules(&s);
    const bool is_admitted = subject_admits_stand_in(&s, subject, &wanted);

    free(s.open);
    return is_admitted ? NULL : remedy_json(&s, rule, pod);
}
