/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inquiry.c - finds the pods of a connection, and asks a plan about them.
 *
 * The pods of other nodes are decided by a scratch plan. It gets the policies of their namespaces, and has both ends of
 * each flow as local pods. Its table is never committed.
 */
#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "explain.h"
#include "inquiry_private.h"

enum { INQUIRY_WORK_MAX = 500000 }; /* A tenant chooses both the number of rules and that of the endpoints. */

struct policy_inquiry {
    struct policy_inquiry_opts opts;
    struct arena *arena;
    struct map local_pods;  /* address → struct policy_pod */
    struct map remote_pods; /* address → struct k8s_object; filled at the first use */
    struct map host_ports;  /* "PORT/PROTOCOL" of those pods */
    bool has_remote_pods;
    bool awaits_list;
    size_t work;

    struct rt_policy_table *scratch_table;
    struct policy_plan *scratch;
    struct map scratch_pods;       /* "namespace/name" → struct policy_pod */
    struct map scratch_namespaces; /* the names of those whose policies it has */
};

static void index_local_pod(void *user, struct policy_pod *pod)
{
    struct policy_inquiry *q = user;

    for (size_t i = 0; pod->link && i < pod->addresses_len; i++)
        (void)map_put(&q->local_pods, IP_ADDRESS_TEXT(&pod->addresses[i]), pod);
}

struct policy_inquiry *policy_inquiry_new(const struct policy_inquiry_opts *opts)
{
    struct policy_inquiry *q = NEW(struct policy_inquiry);

    q->opts = *opts;
    q->arena = arena_new(SIZE_MAX);
    q->scratch_table = rt_policy_table_new();
    q->scratch = policy_plan_new(q->scratch_table);
    policy_plan_each_pod(opts->plan, index_local_pod, q);
    return q;
}

struct policy_inquiry *policy_inquiry_free(struct policy_inquiry *q)
{
    if (!q)
        return NULL;
    map_done(&q->local_pods);
    map_done(&q->remote_pods);
    map_done(&q->host_ports);
    map_done(&q->scratch_pods);
    map_done(&q->scratch_namespaces);
    policy_plan_free(q->scratch);
    rt_policy_table_free(q->scratch_table);
    arena_unref(q->arena);
    free(q);
    return NULL;
}

bool policy_inquiry_awaits_list(const struct policy_inquiry *q)
{
    return q->awaits_list;
}

/* ---- Pods ---- */

/* Returns NULL if the objects are not available. */
static const struct k8s_watch *inquiry_read_source(struct policy_inquiry *q, struct policy_source *source)
{
    const struct k8s_watch *watch = policy_source_peek(source);

    if (!watch && !source->peek_has_failed)
        q->awaits_list = true;
    return watch;
}

static const char *host_port_key(struct policy_inquiry *q, const char *protocol, int port)
{
    return arena_printf(q->arena, "%d/%s", port, protocol);
}

static void index_host_ports(struct policy_inquiry *q, const struct peer_container *containers, size_t len)
{
    for (size_t c = 0; c < len; c++) {
        for (size_t i = 0; i < containers[c].ports.len; i++) {
            const struct k8s_container_port *port = &containers[c].ports.items[i];

            if (port->host_port)
                (void)map_put(&q->host_ports, host_port_key(q, str_or(port->protocol, "TCP"), port->host_port), q);
        }
    }
}

/* A placeholder reports the address that it has lent to a pod of a virtual node. */
static bool yields_address(const struct policy_inquiry *q, const struct peer_pod *pod, const struct ip_address *address)
{
    return peer_pod_is_placeholder(pod) && map_get(&q->remote_pods, IP_ADDRESS_TEXT(address));
}

/* Returns false if the pods are not available. */
static bool index_remote_pods(struct policy_inquiry *q)
{
    struct k8s_object *object;

    if (q->has_remote_pods)
        return true;
    const struct k8s_watch *watch = inquiry_read_source(q, q->opts.pods);

    if (!watch)
        return false;
    for (size_t position = 0; k8s_watch_next(watch, &position, &object);) {
        const struct peer_pod *pod = k8s_object_get(object);

        if (pod->spec.host_network)
            continue;
        index_host_ports(q, pod->spec.init_containers.items, pod->spec.init_containers.len);
        index_host_ports(q, pod->spec.containers.items, pod->spec.containers.len);
        for (size_t i = 0; i < pod->status.pod_ips.len; i++) {
            const struct ip_address address = ip_address_parse(pod->status.pod_ips.items[i].ip);

            if (address.len && !yields_address(q, pod, &address))
                (void)map_put(&q->remote_pods, IP_ADDRESS_TEXT(&address), object);
        }
    }
    q->has_remote_pods = true;
    return true;
}

static struct policy_known_pod describe_remote_pod(const struct k8s_object *object)
{
    const struct peer_pod *pod = k8s_object_get(object);
    struct policy_known_pod known = { .namespace_ = str_or(pod->metadata.namespace, "default"),
                                      .name = str_or(pod->metadata.name, ""),
                                      .uses_host_network = pod->spec.host_network };

    for (size_t i = 0; i < pod->status.pod_ips.len && known.addresses_len < ARRAY_LEN(known.addresses); i++) {
        const struct ip_address address = ip_address_parse(pod->status.pod_ips.items[i].ip);

        if (address.len)
            known.addresses[known.addresses_len++] = address;
    }
    return known;
}

static void describe_remote_ports(struct policy_inquiry *q, const struct peer_pod *pod, struct policy_known_pod *known)
{
    const struct peer_container *containers = pod->spec.containers.items;
    const struct peer_container *init = pod->spec.init_containers.items;
    size_t len = 0;

    for (size_t i = 0; i < pod->spec.containers.len; i++)
        len += containers[i].ports.len;
    for (size_t i = 0; i < pod->spec.init_containers.len; i++)
        len += init[i].ports.len;
    struct k8s_container_port *ports = arena_alloc(q->arena, (len + 1) * sizeof(*ports));

    known->ports = ports;
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        for (size_t k = 0; k < containers[i].ports.len; k++)
            ports[known->ports_len++] = containers[i].ports.items[k];
    for (size_t i = 0; i < pod->spec.init_containers.len; i++) {
        if (!str_eq(init[i].restart_policy, "Always"))
            continue;
        for (size_t k = 0; k < init[i].ports.len; k++)
            ports[known->ports_len++] = init[i].ports.items[k];
    }
}

bool policy_inquiry_find_local(const struct policy_inquiry *q, const struct ip_address *address,
                               struct policy_known_pod *ret)
{
    const struct policy_pod *pod = map_get(&q->local_pods, IP_ADDRESS_TEXT(address));

    if (!pod)
        return false;
    *ret = (struct policy_known_pod){
        .namespace_ = pod->namespace_, .name = pod->name, .is_local = true, .addresses_len = pod->addresses_len
    };
    memcpy(ret->addresses, pod->addresses, sizeof(ret->addresses));
    return true;
}

enum policy_lookup policy_inquiry_find_remote(struct policy_inquiry *q, const struct ip_address *address,
                                              struct policy_known_pod *ret)
{
    if (!index_remote_pods(q))
        return POLICY_PODS_UNAVAILABLE;
    const struct k8s_object *object = map_get(&q->remote_pods, IP_ADDRESS_TEXT(address));

    if (!object)
        return POLICY_POD_ABSENT;
    *ret = describe_remote_pod(object);
    return POLICY_POD_FOUND;
}

enum policy_lookup policy_inquiry_find_named(struct policy_inquiry *q, const char *namespace_, const char *name,
                                             struct policy_known_pod *ret)
{
    const struct k8s_watch *watch = inquiry_read_source(q, q->opts.pods);

    if (!watch)
        return POLICY_PODS_UNAVAILABLE;
    const struct k8s_object *object = k8s_watch_get(watch, namespace_, name);

    if (!object)
        return POLICY_POD_ABSENT;
    *ret = describe_remote_pod(object);
    describe_remote_ports(q, k8s_object_get(object), ret);
    return POLICY_POD_FOUND;
}

bool policy_inquiry_may_be_host_port(struct policy_inquiry *q, const char *protocol, uint16_t port)
{
    if (!port)
        return false;
    if (!index_remote_pods(q))
        return true;
    return map_get(&q->host_ports, host_port_key(q, protocol, port)) != NULL;
}

/* ---- Decisions ---- */

static struct policy_decision unknown_decision(const char *reason)
{
    return (struct policy_decision){ .verdict = POLICY_UNKNOWN, .warning = reason };
}

static struct policy_decision inquiry_evaluate(struct policy_inquiry *q, const struct policy_plan *plan,
                                               const struct policy_pod *pod, enum rt_policy_direction direction,
                                               const struct rt_policy_flow *flow)
{
    q->work += policy_plan_decision_work(plan, pod->namespace_);
    return policy_plan_decide(plan, pod, direction, flow);
}

/* Returns the scratch plan's copy of the pod with this address, or NULL if no pod has it. namespaces may be NULL. */
static const struct policy_pod *scratch_add_pod(struct policy_inquiry *q, const struct ip_address *address,
                                                const struct k8s_watch *namespaces)
{
    const struct policy_pod *local = map_get(&q->local_pods, IP_ADDRESS_TEXT(address));
    struct policy_pod *pod = NULL;

    if (local)
        pod = policy_pod_copy(local);
    else
        pod = policy_pod_new_remote(map_get(&q->remote_pods, IP_ADDRESS_TEXT(address)));
    if (!pod)
        return NULL;
    AUTO(free) char *key = xasprintf("%s/%s", pod->namespace_, pod->name);
    const struct policy_pod *earlier = map_get(&q->scratch_pods, key);

    if (earlier) {
        policy_pod_free(pod);
        return earlier;
    }
    pod->is_local = true;
    pod->link = xstrdup("scratch");
    (void)map_put(&q->scratch_pods, key, pod);
    policy_plan_set_pod(q->scratch, pod->namespace_, pod->name, pod);
    if (namespaces)
        policy_plan_set_namespace(q->scratch, pod->namespace_, k8s_watch_get(namespaces, NULL, pod->namespace_));
    return pod;
}

static struct policy_decision decide_for_remote_pod(struct policy_inquiry *q, enum rt_policy_direction direction,
                                                    const struct rt_policy_flow *flow)
{
    const struct ip_address *subject = direction == RT_INGRESS ? &flow->server.address : &flow->client;
    const struct ip_address *peer = direction == RT_INGRESS ? &flow->client : &flow->server.address;

    if (!q->opts.knows_policies)
        return unknown_decision("This node cannot read the NetworkPolicies.");
    if (!q->opts.has_policies)
        return (struct policy_decision){ .verdict = POLICY_NOT_ISOLATED };
    const struct k8s_watch *namespaces = inquiry_read_source(q, q->opts.namespaces);

    if (!index_remote_pods(q))
        return unknown_decision("This node cannot read the pods of other nodes.");
    const struct policy_pod *pod = scratch_add_pod(q, subject, namespaces);

    if (!pod)
        return unknown_decision("This node knows no pod with that address.");
    (void)scratch_add_pod(q, peer, namespaces);
    if (!map_put(&q->scratch_namespaces, pod->namespace_, q))
        policy_plan_copy_policies(q->opts.plan, pod->namespace_, q->scratch);
    while (policy_plan_update(q->scratch, POLICY_UPDATE_WHOLE))
        continue;
    const struct policy_decision decision = inquiry_evaluate(q, q->scratch, pod, direction, flow);

    if (decision.verdict == POLICY_DENIED && !namespaces && (pod->needed_peers & PEERS_NAMESPACES))
        return unknown_decision("This node cannot read the labels of namespaces.");
    return decision;
}

static void add_remedy(struct policy_inquiry *q, enum rt_policy_direction direction, const struct rt_policy_flow *flow,
                       struct policy_decision *d)
{
    AUTO(free) char *json = policy_plan_remedy_for_flow(q->opts.plan, q->opts.stand_ins, direction, flow, d->reasons);

    d->remedy = json ? arena_strdup(q->arena, json) : NULL;
    d->is_taken_for_placeholder = q->opts.stand_ins->are_placeholders;
}

struct policy_decision policy_inquiry_decide(struct policy_inquiry *q, enum rt_policy_direction direction,
                                             const struct rt_policy_flow *flow)
{
    const struct ip_address *subject = direction == RT_INGRESS ? &flow->server.address : &flow->client;
    const struct policy_pod *pod = map_get(&q->local_pods, IP_ADDRESS_TEXT(subject));

    if (!pod)
        pod = policy_plan_find_owner(q->opts.plan, subject);
    if (q->work > INQUIRY_WORK_MAX)
        return unknown_decision("The policies are too large to evaluate for so many connections. Name a single one.");
    if (!pod)
        return decide_for_remote_pod(q, direction, flow);
    if (q->opts.kernel_trouble)
        return unknown_decision(q->opts.kernel_trouble);
    struct policy_decision decision = inquiry_evaluate(q, q->opts.plan, pod, direction, flow);

    decision.is_pending |= !q->opts.is_installed;
    if (decision.verdict == POLICY_ALLOWED)
        add_remedy(q, direction, flow, &decision);
    return decision;
}
