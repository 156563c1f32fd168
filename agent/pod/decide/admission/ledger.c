/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/ledger.h"

#include <string.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/extra.h"
#include "decide/reasons.h"
#include "decide/resources.h"

enum { SYSTEM_CRITICAL = 2000000000 };
enum { STOPS_SOON_S = 30 };    /* the default grace period, which a victim could take as well */
enum { OVERDUE_AFTER_S = 10 }; /* from the end of the grace period */

static int64_t larger_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* Neither may be negative. */
static int64_t saturated_sum(int64_t a, int64_t b)
{
    return a > INT64_MAX - b ? INT64_MAX : a + b;
}

/* ---- One pod ---- */

static bool is_provided_by_claim(const struct k8s_pod *pod, const char *resource)
{
    const struct k8s_pod_extended_resource_claim_status *claim = pod->status.extended_resource_claim_status;

    if (!claim)
        return false;
    for (size_t i = 0; i < claim->request_mappings.len; i++)
        if (str_eq(claim->request_mappings.items[i].resource_name, resource))
            return true;
    return false;
}

static int64_t node_request(const struct k8s_pod *pod, const char *resource)
{
    return is_provided_by_claim(pod, resource) ? 0 : larger_of(pod_request(pod, resource), 0);
}

struct ledger_requests ledger_requests_of(const struct k8s_pod *pod)
{
    return (struct ledger_requests){ node_request(pod, "cpu"), node_request(pod, "memory"),
                                     node_request(pod, "ephemeral-storage") };
}

static void raise_requests(struct ledger_requests *r, struct ledger_requests to)
{
    r->cpu_milli = larger_of(r->cpu_milli, to.cpu_milli);
    r->memory_bytes = larger_of(r->memory_bytes, to.memory_bytes);
}

struct ledger_requests ledger_held(const struct k8s_pod *pod, const struct pod_record *r,
                                   const struct rt_resources *cgroup)
{
    struct ledger_requests held = ledger_requests_of(pod);

    if (!r->resizing || !cgroup)
        return held;
    /* A pod that requests no CPU has the minimum of shares. */
    const int64_t applied_milli = cgroup->cpu_shares > RT_SHARES_MIN ? applied_cpu_request(cgroup) : 0;

    raise_requests(&held,
                   (struct ledger_requests){ .cpu_milli = applied_milli, .memory_bytes = r->applied_memory_request });
    return held;
}

int64_t ledger_amount(const struct ledger_entry *e, const char *resource)
{
    if (strcmp(resource, "pods") == 0)
        return 1;
    if (strcmp(resource, "cpu") == 0)
        return e->held.cpu_milli;
    if (strcmp(resource, "memory") == 0)
        return e->held.memory_bytes;
    return strcmp(resource, "ephemeral-storage") == 0 ? e->held.storage_bytes : node_request(e->pod, resource);
}

bool pod_is_critical(const struct k8s_pod *pod)
{
    return pod_is_static(pod) || pod->spec.priority.value >= SYSTEM_CRITICAL;
}

/* ---- Roles ---- */

static int queue_rank(const struct k8s_pod *pod)
{
    if (phase_from_name(pod->status.phase) == PHASE_RUNNING)
        return 0;
    if (pod_is_static(pod))
        return 1;
    return 2;
}

int ledger_compare_queued(const struct k8s_pod *a, const struct k8s_pod *b)
{
    const int64_t x = a->metadata.creation_timestamp.unix_ns, y = b->metadata.creation_timestamp.unix_ns;
    const int ranks = queue_rank(a) - queue_rank(b);

    return ranks ? ranks : (x > y) - (x < y);
}

/* A resize comes after all new pods. */
static bool is_queued_before(const struct k8s_pod *pod, const struct ledger_pod *claimant)
{
    const enum pod_phase reported = phase_from_name(pod->status.phase);

    if (claimant->reservation || phase_is_terminal(reported))
        return false;
    if (pod->metadata.deletion_timestamp.has && reported != PHASE_RUNNING)
        return false;
    return claimant->desired || ledger_compare_queued(pod, claimant->pod) < 0;
}

/* A new agent restarts the grace period in the pod's first pass. */
static int64_t grace_end_boot_ns(const struct pod_record *r, const struct now *now)
{
    return grace_period_end_ns(r->live.ending_boot_ns ? r->live.ending_boot_ns : now->boot_ns, r->stop_grace_ms);
}

/* A critical pod waits for a pod that ends soon, which saves a victim, but not for one that fails to end. Other pods
 * wait only for those that a critical pod waits for. */
static void classify_stopping(struct ledger_entry *e, const struct ledger_pod *other, const struct k8s_pod *claimant,
                              const struct now *now)
{
    const int64_t end_ns = grace_end_boot_ns(other->record, now);
    const bool is_awaited = other->is_awaited || str_eq(other->record->verdict_reason, reason_name(REASON_PREEMPTED));
    const bool is_critical = pod_is_critical(claimant);

    e->overdue_boot_ns = end_ns + OVERDUE_AFTER_S * NS_PER_S;
    if (e->overdue_boot_ns <= now->boot_ns)
        e->role = is_critical ? LEDGER_IGNORED : LEDGER_HOLDS;
    else if (is_awaited || (is_critical && end_ns <= now->boot_ns + STOPS_SOON_S * NS_PER_S))
        e->role = LEDGER_LEAVING;
}

struct ledger_entry ledger_entry_for(const struct ledger_pod *other, const struct ledger_pod *claimant,
                                     const struct now *now)
{
    const struct pod_record *r = other->record;
    const bool reserved_first = other->reservation &&
                                (!claimant->reservation || other->reservation < claimant->reservation);
    struct ledger_entry e = { .pod = other->pod, .held = other->held, .role = LEDGER_IGNORED };

    if (r->verdict == VERDICT_REJECTED || phase_is_terminal(r->phase))
        return e;
    if (r->verdict == VERDICT_NONE) {
        if (r->stop == STOP_NONE && reserved_first)
            e.role = LEDGER_HOLDS;
        else if (r->stop == STOP_NONE && is_queued_before(other->pod, claimant))
            e.role = LEDGER_QUEUED;
        return e;
    }
    e.role = LEDGER_HOLDS;
    if (r->stop != STOP_NONE)
        classify_stopping(&e, other, claimant->pod, now);
    else if (reserved_first && other->desired)
        raise_requests(&e.held, ledger_requests_of(other->desired));
    return e;
}

int64_t ledger_next_overdue(const struct pod_ledger *l, const struct now *now)
{
    int64_t next_ns = 0;

    for (size_t i = 0; i < l->len; i++)
        if (l->entries[i].overdue_boot_ns > now->boot_ns && (!next_ns || l->entries[i].overdue_boot_ns < next_ns))
            next_ns = l->entries[i].overdue_boot_ns;
    return next_ns;
}

static bool is_counted(const struct ledger_entry *e, unsigned roles)
{
    return roles & (1u << e->role);
}

/* ---- Resources ---- */

static const char *const standard_resources[] = { "pods", "cpu", "memory", "ephemeral-storage" };

static bool is_standard_resource(const char *resource)
{
    for (size_t i = 0; i < ARRAY_LEN(standard_resources); i++)
        if (str_eq(standard_resources[i], resource))
            return true;
    return false;
}

static const char *first_absent(const struct k8s_resource_list *list, const struct k8s_resource_list *allocatable)
{
    for (size_t i = 0; i < list->len; i++) {
        const char *name = list->items[i].name;
        const bool is_native = str_has_prefix(name, "hugepages-") ||
                               (strstr(name, "kubernetes.io/") && !str_has_prefix(name, "deviceclass.resource."));

        if (is_native && !k8s_quantity_is_zero(&list->items[i].quantity) && !k8s_resource_list_get(allocatable, name))
            return name;
    }
    return NULL;
}

/* Returns a resource that the pod requests, that only a node can provide, and that this node does not list. */
static const char *absent_resource(const struct k8s_pod *pod, const struct k8s_resource_list *allocatable)
{
    const char *name = pod->spec.resources ? first_absent(&pod->spec.resources->requests, allocatable) : NULL;

    for (size_t i = 0; !name && i < containers_len(pod); i++) {
        const struct k8s_resource_requirements *r = &containers_at(pod, i).spec->resources;

        name = str_or(first_absent(&r->requests, allocatable), first_absent(&r->limits, allocatable));
    }
    if (!name)
        name = first_absent(&extra_of_pod(pod)->requests, allocatable);
    return name ? name : first_absent(&pod->spec.overhead, allocatable);
}

struct shortage_query {
    const struct pod_ledger *ledger;
    unsigned roles;
    struct ledger_entry wanted;
    struct ledger_shortages found;
};

/* A resize lacks nothing that its pod holds already, even on a node that is overcommitted. */
static bool is_held_already(const struct shortage_query *q, const char *resource)
{
    const struct ledger_entry own = { .pod = q->wanted.pod, .held = q->ledger->own };

    return q->ledger->is_resize && ledger_amount(&q->wanted, resource) <= ledger_amount(&own, resource);
}

static void check_shortage(struct shortage_query *q, const char *resource)
{
    const struct pod_ledger *l = q->ledger;
    struct ledger_shortage s = { .resource = resource, .requested = ledger_amount(&q->wanted, resource) };

    if (!s.requested || is_held_already(q, resource))
        return;
    s.capacity = larger_of(resource_list_amount(l->allocatable, resource), 0);
    for (size_t i = 0; i < l->len; i++)
        if (is_counted(&l->entries[i], q->roles))
            s.used = saturated_sum(s.used, ledger_amount(&l->entries[i], resource));
    s.missing = saturated_sum(s.requested, s.used) - s.capacity;
    if (s.missing > 0)
        q->found.items[q->found.len++] = s;
}

struct ledger_shortages ledger_shortages(const struct pod_ledger *l, unsigned roles, const struct k8s_pod *pod,
                                         struct arena *arena)
{
    struct shortage_query q = { l, roles, .wanted = { .pod = pod, .held = ledger_requests_of(pod) } };

    if (l->allocatable)
        q.found.items =
            arena_alloc(arena, (ARRAY_LEN(standard_resources) + l->allocatable->len + 1) * sizeof(*q.found.items));
    if (!q.found.items)
        return q.found;
    for (size_t i = 0; i < ARRAY_LEN(standard_resources); i++)
        check_shortage(&q, standard_resources[i]);
    for (size_t i = 0; i < l->allocatable->len; i++)
        if (!is_standard_resource(l->allocatable->items[i].name))
            check_shortage(&q, l->allocatable->items[i].name);
    const char *absent = absent_resource(pod, l->allocatable);

    if (absent)
        check_shortage(&q, absent);
    return q.found;
}

/* ---- Host ports ---- */

/* The scheduler takes "::" for one address, so it places such a pod beside one that has the port on an IPv4 address. */
static bool any_address(const char *ip)
{
    return str_empty(ip) || str_eq(ip, "0.0.0.0");
}

/* Returns 0 if the container holds none: only containers that run for the pod's whole life do. */
static int32_t held_port(const struct k8s_pod *pod, const struct container_ref *c, const struct k8s_container_port *p)
{
    if (c->kind != CONTAINER_MAIN && c->kind != CONTAINER_SIDECAR)
        return 0;
    return p->host_port == 0 && pod->spec.host_network ? p->container_port : p->host_port;
}

static bool port_set_has(const struct map *set, int32_t port, const char *protocol, const char *address)
{
    AUTO(free) char *key = xasprintf("%d %s %s", port, protocol, address);

    return map_get(set, key);
}

static void port_set_add(struct map *set, int32_t port, const char *protocol, const char *address)
{
    AUTO(free) char *key = xasprintf("%d %s %s", port, protocol, address);

    (void)map_put(set, key, set);
}

/* A port on all addresses has the address ALL. Each port is also in the set with SOME. */
#define ALL  "all"
#define SOME "some"

static bool add_wanted_port(struct map *wanted, int32_t port, const struct k8s_container_port *p)
{
    const char *protocol = str_or(p->protocol, "TCP");

    port_set_add(wanted, port, protocol, any_address(p->host_ip) ? ALL : p->host_ip);
    port_set_add(wanted, port, protocol, SOME);
    return false;
}

static bool is_wanted_port(struct map *wanted, int32_t port, const struct k8s_container_port *p)
{
    const char *protocol = str_or(p->protocol, "TCP");

    if (any_address(p->host_ip))
        return port_set_has(wanted, port, protocol, SOME);
    return port_set_has(wanted, port, protocol, ALL) || port_set_has(wanted, port, protocol, p->host_ip);
}

/* Stops and returns true when fn does. */
static bool each_held_port(const struct k8s_pod *pod,
                           bool (*fn)(struct map *wanted, int32_t port, const struct k8s_container_port *p),
                           struct map *wanted)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        for (size_t n = 0; n < c.spec->ports.len; n++) {
            const struct k8s_container_port *p = &c.spec->ports.items[n];
            const int32_t port = held_port(pod, &c, p);

            if (port > 0 && fn(wanted, port, p))
                return true;
        }
    }
    return false;
}

bool ledger_has_port_conflict(const struct pod_ledger *l, unsigned roles, const struct k8s_pod *pod)
{
    AUTO(map_done) struct map wanted = MAP_INIT;

    if (l->is_resize)
        return false;
    (void)each_held_port(pod, add_wanted_port, &wanted);
    if (map_len(&wanted) == 0)
        return false;
    for (size_t i = 0; i < l->len; i++)
        if (is_counted(&l->entries[i], roles) && each_held_port(l->entries[i].pod, is_wanted_port, &wanted))
            return true;
    return false;
}
