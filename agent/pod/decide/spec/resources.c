/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/resources.h"

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/extra.h"

#define QUOTA_PERIOD_US 100000
#define QUOTA_MIN_US    1000

#define OOM_GUARANTEED  (-997)
#define OOM_BEST_EFFORT 1000

/* ---- amounts ---- */

static int64_t number_of(const struct k8s_quantity *q, const char *resource)
{
    if (!q)
        return 0;
    return str_eq(resource, "cpu") ? k8s_quantity_milli(q) : k8s_quantity_value(q);
}

static int64_t amount(const struct k8s_resource_list *list, const char *resource)
{
    return number_of(k8s_resource_list_get(list, resource), resource);
}

int64_t resource_list_amount(const struct k8s_resource_list *list, const char *resource)
{
    return amount(list, resource);
}

int64_t resource_sum(int64_t a, int64_t b)
{
    if (b < 0)
        return a;
    return a > INT64_MAX - b ? INT64_MAX : a + b;
}

static int64_t container_limit(const struct k8s_container *c, const char *resource) /* 0: none */
{
    return amount(&c->resources.limits, resource);
}

int64_t container_limit_with_extra(const struct k8s_pod *pod, const struct k8s_container *c, const char *resource)
{
    const int64_t own = container_limit(c, resource);

    return own > 0 ? resource_sum(own, amount(&extra_of_container(pod, c)->limits, resource)) : 0;
}

int64_t container_request(const struct k8s_container *c, const char *resource)
{
    if (k8s_resource_list_get(&c->resources.requests, resource))
        return amount(&c->resources.requests, resource);
    return container_limit(c, resource);
}

const struct k8s_quantity *container_ceiling(const struct k8s_pod *pod, const struct k8s_container *c,
                                             const char *resource)
{
    const struct k8s_quantity *own = k8s_resource_list_get(&c->resources.limits, resource);
    const struct k8s_resource_requirements *whole = pod->spec.resources;
    return (own && !k8s_quantity_is_zero(own)) || !whole ? own : k8s_resource_list_get(&whole->limits, resource);
}

/* The most that a pod's containers need at one time. They are added in the order in which they start. */
struct peak {
    int64_t sidecars, mains, inits;
};

static void peak_add(struct peak *p, enum container_kind kind, int64_t own)
{
    if (kind == CONTAINER_SIDECAR)
        p->sidecars = resource_sum(p->sidecars, own);
    else if (kind == CONTAINER_MAIN)
        p->mains = resource_sum(p->mains, own);
    else if (kind == CONTAINER_INIT && resource_sum(p->sidecars, own) > p->inits)
        p->inits = resource_sum(p->sidecars, own);
}

static int64_t peak_total(const struct peak *p)
{
    const int64_t together = resource_sum(p->sidecars, p->mains);

    return together > p->inits ? together : p->inits;
}

int64_t containers_peak(const struct k8s_pod *pod, container_amount_fn amount_of, const char *resource)
{
    struct peak peak = { .sidecars = 0 };

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        peak_add(&peak, c.kind, amount_of(c.spec, resource));
    }
    return peak_total(&peak);
}

/* What the containers ask for, whatever the pod does as a whole. */
static int64_t containers_request(const struct k8s_pod *pod, const char *resource)
{
    return containers_peak(pod, container_request, resource);
}

static int64_t pod_request_given(const struct k8s_pod *pod, const char *resource, int64_t of_containers)
{
    const struct k8s_resource_requirements *whole = pod->spec.resources;
    bool of_all = whole && k8s_resource_list_get(&whole->requests, resource);
    const int64_t with_extra = resource_sum(of_containers, amount(&extra_of_pod(pod)->requests, resource));

    return resource_sum(of_all ? amount(&whole->requests, resource) : with_extra,
                        amount(&pod->spec.overhead, resource));
}

int64_t pod_request(const struct k8s_pod *pod, const char *resource)
{
    return pod_request_given(pod, resource, containers_request(pod, resource));
}

/* ---- class of service ---- */

const char *qos_name(enum qos q)
{
    static const char *const names[QOS_NR] = {
        [QOS_GUARANTEED] = "Guaranteed",
        [QOS_BURSTABLE] = "Burstable",
        [QOS_BEST_EFFORT] = "BestEffort",
    };
    return names[q];
}

static bool is_set(const struct k8s_resource_list *list, const char *resource)
{
    const struct k8s_quantity *q = k8s_resource_list_get(list, resource);
    return q && !k8s_quantity_is_zero(q);
}

static enum qos requirements_qos(const struct k8s_resource_requirements *r)
{
    static const char *const counted[] = { "cpu", "memory" };
    size_t none = 0, equal = 0;
    for (size_t i = 0; i < ARRAY_LEN(counted); i++) {
        bool limit = is_set(&r->limits, counted[i]);
        if (!limit && !is_set(&r->requests, counted[i])) {
            none++;
            continue;
        }
        const struct k8s_quantity *request = k8s_resource_list_get(&r->requests, counted[i]);
        const struct k8s_quantity *max = k8s_resource_list_get(&r->limits, counted[i]);
        if (limit && (!request || k8s_quantity_compare(request, max) == 0))
            equal++;
    }
    if (none == ARRAY_LEN(counted))
        return QOS_BEST_EFFORT;
    return equal == ARRAY_LEN(counted) ? QOS_GUARANTEED : QOS_BURSTABLE;
}

static bool sets_whole_pod(const struct k8s_resource_list *list)
{
    for (size_t i = 0; i < list->len; i++)
        if (str_eq(list->items[i].name, "cpu") || str_eq(list->items[i].name, "memory") ||
            str_has_prefix(list->items[i].name, "hugepages-"))
            return true;
    return false;
}

bool pod_has_own_resources(const struct k8s_pod *pod)
{
    const struct k8s_resource_requirements *whole = pod->spec.resources;
    return whole && (sets_whole_pod(&whole->requests) || sets_whole_pod(&whole->limits)); /* {} sets nothing */
}

/* The class that the API server has stored is immutable, and other versions compute it differently. */
enum qos pod_qos(const struct k8s_pod *pod)
{
    for (int q = 0; pod->status.qos_class && q < QOS_NR; q++)
        if (str_eq(pod->status.qos_class, qos_name((enum qos)q)))
            return (enum qos)q;
    if (pod_has_own_resources(pod))
        return requirements_qos(pod->spec.resources);
    enum qos all = QOS_BEST_EFFORT;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        if (c.kind == CONTAINER_EPHEMERAL)
            continue;
        enum qos one = requirements_qos(&c.spec->resources);
        if (i == 0)
            all = one;
        else if (one != all)
            return QOS_BURSTABLE;
    }
    return all;
}

bool pod_is_pinnable(const struct k8s_pod *pod)
{
    return !pod_has_own_resources(pod) && pod_qos(pod) == QOS_GUARANTEED;
}

int64_t container_whole_cpus(const struct k8s_container *c)
{
    const int64_t milli = container_request(c, "cpu");
    return milli > 0 && milli % 1000 == 0 ? milli / 1000 : 0;
}

/* ---- for the kernel ---- */

int64_t cpu_quota_from_milli(int64_t milli, int64_t period_us)
{
    if (milli <= 0)
        return -1;
    if (milli > INT64_MAX / period_us)
        return -1;
    int64_t quota = milli * period_us / 1000;
    return quota < QUOTA_MIN_US ? QUOTA_MIN_US : quota;
}

/* A copy of list, sorted by name as it was, in which the resource has this amount, or is missing when that is below 0;
 * CPU in thousandths. */
static bool replace_amount(struct k8s_resource_list *list, const char *resource, int64_t to, struct arena *arena)
{
    const struct k8s_quantity *before = k8s_resource_list_get(list, resource);
    bool cpu = str_eq(resource, "cpu");
    enum k8s_quantity_format format = before ? (enum k8s_quantity_format)before->format
                                      : cpu  ? K8S_DECIMAL_SI
                                             : K8S_BINARY_SI;
    const struct k8s_resource now = { resource,
                                      cpu ? k8s_quantity_from_milli(to, format) : k8s_quantity_from_value(to, format) };
    struct k8s_resource *items = arena_alloc(arena, (list->len + 1) * sizeof(*items));
    size_t len = 0, i = 0;
    for (; items && i < list->len && strcmp(list->items[i].name, resource) < 0; i++)
        items[len++] = list->items[i];
    if (items && to >= 0)
        items[len++] = now;
    for (i += before != NULL; items && i < list->len; i++)
        items[len++] = list->items[i];
    *list = (struct k8s_resource_list){ items, len };
    return items;
}

/* What the runtime has and what is asked for are compared as the kernel counts them; 0: the runtime does not know. */
static bool cpu_limit_differs(int64_t limit_milli, const struct rt_resources *real)
{
    const int64_t period_us = (int64_t)real->cpu_period_us;

    return limit_milli && real->cpu_quota_us > 0 && period_us &&
           real->cpu_quota_us != cpu_quota_from_milli(limit_milli, period_us);
}

static bool memory_limit_differs(int64_t limit_bytes, const struct rt_resources *real)
{
    return limit_bytes && real->memory_bytes && real->memory_bytes != limit_bytes;
}

static bool cpu_request_differs(int64_t request_milli, const struct rt_resources *real)
{
    return request_milli && real->cpu_shares && real->cpu_shares != rt_cpu_shares(request_milli);
}

static int64_t extra_cpu_request(const struct k8s_pod *pod, const struct k8s_container *c)
{
    return amount(&extra_of_container(pod, c)->requests, "cpu");
}

bool resources_differ(const struct k8s_pod *pod, const struct k8s_container *c, const struct rt_resources *real)
{
    const int64_t request_milli = amount(&c->resources.requests, "cpu");

    if (cpu_limit_differs(container_limit_with_extra(pod, c, "cpu"), real))
        return true;
    if (memory_limit_differs(container_limit_with_extra(pod, c, "memory"), real))
        return true;
    return request_milli && cpu_request_differs(resource_sum(request_milli, extra_cpu_request(pod, c)), real);
}

/* What is there though nobody has asked for it comes from the pod as a whole. It is reported beside what was asked
 * for. */
static bool is_inherited(const struct k8s_resource_list *asked, const char *resource, bool is_there)
{
    return is_there && asked->len && !amount(asked, resource);
}

int64_t applied_cpu_request(const struct rt_resources *real)
{
    return ((int64_t)real->cpu_shares * 1000 + RT_SHARES_PER_CPU - 1) / RT_SHARES_PER_CPU;
}

const struct k8s_resource_requirements *resources_in_force(const struct k8s_resource_requirements *asked,
                                                           const struct rt_resources *real, int64_t memory_request,
                                                           struct arena *arena)
{
    struct k8s_resource_requirements *reported = arena_copy(arena, asked, sizeof(*asked));
    bool whole = reported;
    if (whole && (cpu_limit_differs(amount(&asked->limits, "cpu"), real) ||
                  is_inherited(&asked->limits, "cpu", real->cpu_quota_us > 0)))
        whole =
            replace_amount(&reported->limits, "cpu", real->cpu_quota_us * 1000 / (int64_t)real->cpu_period_us, arena);
    if (whole && (memory_limit_differs(amount(&asked->limits, "memory"), real) ||
                  is_inherited(&asked->limits, "memory", real->memory_bytes > 0)))
        whole = replace_amount(&reported->limits, "memory", real->memory_bytes, arena);
    if (whole && (cpu_request_differs(amount(&asked->requests, "cpu"), real) ||
                  is_inherited(&asked->requests, "cpu", real->cpu_shares > RT_SHARES_MIN)))
        whole = replace_amount(&reported->requests, "cpu", applied_cpu_request(real), arena);
    if (whole && memory_request && memory_request != amount(&asked->requests, "memory"))
        whole = replace_amount(&reported->requests, "memory", memory_request, arena);
    return whole ? reported : NULL;
}

static int64_t oom_for_request(int64_t memory_bytes, int64_t capacity_bytes)
{
    if (capacity_bytes <= 0)
        return OOM_BEST_EFFORT - 1;
    if (memory_bytes > capacity_bytes)
        return 0;
    return 1000 - (int64_t)(1000.0L * (long double)memory_bytes / (long double)capacity_bytes);
}

/* What the pod asks for as a whole and no container does counts for all of them alike. */
static int64_t spare_memory(const struct k8s_pod *pod)
{
    const struct k8s_resource_requirements *whole = pod->spec.resources;

    if (!whole)
        return 0;
    const int64_t extra_bytes = amount(&extra_of_pod(pod)->requests, "memory");
    const int64_t spare =
        amount(&whole->requests, "memory") - resource_sum(containers_request(pod, "memory"), extra_bytes);
    return spare > 0 ? spare / (int64_t)(pod->spec.containers.len + pod->spec.init_containers.len) : 0;
}

static int64_t memory_for_oom_score(const struct k8s_pod *pod, const struct k8s_container *c,
                                    const struct extra_shared_memory *shared)
{
    return resource_sum(container_request(c, "memory"), extra_memory_of_container(pod, c, shared));
}

static int64_t least_main_memory(const struct k8s_pod *pod, const struct extra_shared_memory *shared)
{
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < pod->spec.containers.len; i++) {
        int64_t own = memory_for_oom_score(pod, &pod->spec.containers.items[i], shared);
        if (own < least)
            least = own;
    }
    return least;
}

static int oom_score_adj(const struct k8s_pod *pod, const struct container_ref *c, const struct compute_facts *facts)
{
    enum qos q = pod_qos(pod);
    if (str_eq(pod->spec.priority_class_name, "system-node-critical") || q == QOS_GUARANTEED)
        return OOM_GUARANTEED;
    if (q == QOS_BEST_EFFORT)
        return OOM_BEST_EFFORT;
    const struct extra_shared_memory shared = extra_shared_memory(pod);
    int64_t memory = memory_for_oom_score(pod, c->spec, &shared);
    /* A sidecar is never killed before the containers it serves. */
    if (c->kind == CONTAINER_SIDECAR && least_main_memory(pod, &shared) > memory)
        memory = least_main_memory(pod, &shared);
    /* The kernel compares the pods of a virtual node with those of its host, so their scores need the same scale. */
    const int64_t machine_bytes = facts->host_memory_bytes ? facts->host_memory_bytes : facts->memory_capacity_bytes;
    int64_t adj = oom_for_request(resource_sum(memory, spare_memory(pod)), machine_bytes);
    if (adj < 1000 + OOM_GUARANTEED)
        return 1000 + OOM_GUARANTEED;
    return adj >= OOM_BEST_EFFORT ? OOM_BEST_EFFORT - 1 : (int)adj;
}

static int64_t period_us(const struct compute_facts *facts)
{
    return facts->cpu_period_us > 0 ? facts->cpu_period_us : QUOTA_PERIOD_US;
}

static int64_t ceiling_with_extra(const struct k8s_pod *pod, const struct k8s_container *c, const char *resource)
{
    const int64_t own = container_limit_with_extra(pod, c, resource);

    return own > 0 ? own : number_of(container_ceiling(pod, c, resource), resource);
}

struct compute container_compute(const struct k8s_pod *pod, const struct container_ref *c,
                                 const struct compute_facts *facts)
{
    const struct k8s_quantity *request = k8s_resource_list_get(&c->spec->resources.requests, "cpu");
    const int64_t request_milli = number_of(request ? request : container_ceiling(pod, c->spec, "cpu"), "cpu");
    const int64_t memory = ceiling_with_extra(pod, c->spec, "memory");
    const int64_t cpu = ceiling_with_extra(pod, c->spec, "cpu");
    const bool is_pinned = facts->exclusive_cpus && container_whole_cpus(c->spec);
    return (struct compute){
        .cpu_shares = rt_cpu_shares(resource_sum(request_milli, extra_cpu_request(pod, c->spec))),
        .cpu_quota_us = facts->no_cpu_quota || is_pinned ? -1 : cpu_quota_from_milli(cpu, period_us(facts)),
        .cpu_period_us = (uint64_t)period_us(facts),
        .memory_bytes = memory > 0 ? memory : -1,
        .memory = memory_controls_of_container(pod, c->spec, facts),
        .oom_score_adj = oom_score_adj(pod, c, facts),
    };
}

/* Returns the sum of the limits that are set, without the overhead. */
static int64_t declared_limits_given(const struct k8s_pod *pod, const char *resource, int64_t of_containers)
{
    const struct k8s_resource_requirements *whole = pod->spec.resources;

    if (whole && is_set(&whole->limits, resource))
        return amount(&whole->limits, resource);
    return of_containers > 0 ? resource_sum(of_containers, amount(&extra_of_pod(pod)->limits, resource)) : 0;
}

static int64_t declared_limits(const struct k8s_pod *pod, const char *resource)
{
    return declared_limits_given(pod, resource, containers_peak(pod, container_limit, resource));
}

/* As pod_request(), of the limits that are set. */
static int64_t pod_limits_sum(const struct k8s_pod *pod, const char *resource)
{
    return resource_sum(declared_limits(pod, resource), amount(&pod->spec.overhead, resource));
}

static struct rt_sandbox_size size_from_amounts(int64_t request_milli, int64_t limit_milli, int64_t memory_bytes,
                                                const struct compute_facts *facts)
{
    const bool has_quota = !facts->no_cpu_quota;
    return (struct rt_sandbox_size){
        .cpu_shares = rt_cpu_shares(request_milli),
        .cpu_period_us = has_quota ? (uint64_t)period_us(facts) : 0,
        .cpu_quota_us = has_quota && limit_milli ? cpu_quota_from_milli(limit_milli, period_us(facts)) : 0,
        .memory_bytes = memory_bytes,
    };
}

struct rt_sandbox_size sandbox_size(const struct k8s_pod *pod, const struct compute_facts *facts)
{
    const int64_t request = pod_request(pod, "cpu") - amount(&pod->spec.overhead, "cpu");
    struct rt_sandbox_size size =
        size_from_amounts(request, declared_limits(pod, "cpu"), declared_limits(pod, "memory"), facts);

    if (facts->exclusive_cpus && !facts->no_cpu_quota)
        size.cpu_quota_us = -1;
    return size;
}

struct rt_sandbox_size sandbox_overhead(const struct k8s_pod *pod, const struct compute_facts *facts)
{
    const struct k8s_resource_list *overhead = &pod->spec.overhead;

    if (!overhead->len)
        return (struct rt_sandbox_size){ .cpu_shares = 0 };
    return size_from_amounts(amount(overhead, "cpu"), amount(overhead, "cpu"), amount(overhead, "memory"), facts);
}

static int64_t hugepages_limit(int64_t bytes)
{
    return bytes > 0 ? bytes : RT_HUGEPAGES_NONE;
}

/* Unlike for memory, a container's limit of zero overrides the limit of its pod. */
struct rt_hugepages container_hugepages(const struct k8s_pod *pod, const struct k8s_container *c,
                                        const struct rt_hugepages *node)
{
    const struct k8s_resource_requirements *whole = pod->spec.resources;
    struct rt_hugepages limits = { { 0 } };

    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        const char *name = rt_hugepage_names[i].resource;

        if (!node->bytes[i])
            continue;
        const bool has_own = k8s_resource_list_get(&c->resources.limits, name);
        const bool inherits = !has_own && whole && k8s_resource_list_get(&whole->limits, name);
        const int64_t own_bytes =
            resource_sum(container_limit(c, name), amount(&extra_of_container(pod, c)->limits, name));

        limits.bytes[i] = hugepages_limit(inherits ? amount(&whole->limits, name) : own_bytes);
    }
    return limits;
}

/* While the node has no pages of a size, the limits of the containers and of all pods together are enough. */
struct rt_hugepages pod_hugepages(const struct k8s_pod *pod, const struct rt_hugepages *node)
{
    struct rt_hugepages limits = { { 0 } };

    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++)
        if (node->bytes[i] > 0)
            limits.bytes[i] = hugepages_limit(pod_request(pod, rt_hugepage_names[i].resource));
    return limits;
}

int64_t pod_limit(const struct k8s_pod *pod, const char *resource)
{
    bool of_all = pod->spec.resources && is_set(&pod->spec.resources->limits, resource);
    for (size_t i = 0; !of_all && i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        if (c.kind != CONTAINER_EPHEMERAL && container_limit(c.spec, resource) <= 0)
            return 0;
    }
    return pod_limits_sum(pod, resource);
}

struct compute pod_compute(const struct k8s_pod *pod, const struct compute_facts *facts)
{
    int64_t memory = pod_limit(pod, "memory");
    /* A pod that asks for nothing gets the least, whatever its runtime class adds. */
    bool asks = pod_qos(pod) != QOS_BEST_EFFORT;
    return (struct compute){
        .cpu_shares = rt_cpu_shares(asks ? pod_request(pod, "cpu") : 0),
        .cpu_quota_us = facts->no_cpu_quota || facts->exclusive_cpus
                            ? -1
                            : cpu_quota_from_milli(pod_limit(pod, "cpu"), period_us(facts)),
        .cpu_period_us = (uint64_t)period_us(facts),
        .memory_bytes = memory > 0 ? memory : -1,
        .memory = memory_controls_of_pod(pod, facts),
    };
}

/*
 * The resources of a pod as a whole, as its status shows them: what was allocated is the sum of all requests. What is
 * in force is the same with the limits, until the pod runs; then it is cpu and memory, as the pod's group has them.
 */

struct total {
    const struct k8s_resource *first; /* where the resource is first named; it says how the amount is written */
    struct peak containers;
};

struct totals {
    struct total *items;
    size_t len;
    struct map by_name;
};

static bool is_of_group(const char *resource)
{
    return str_eq(resource, "cpu") || str_eq(resource, "memory");
}

/* As it was written, where nobody adds to it: "10m" bytes of memory stay that. */
static struct k8s_quantity quantity_of(int64_t sum, const struct k8s_resource *r)
{
    enum k8s_quantity_format format = (enum k8s_quantity_format)r->quantity.format;
    bool cpu = str_eq(r->name, "cpu");
    if (sum == (cpu ? k8s_quantity_milli(&r->quantity) : k8s_quantity_value(&r->quantity)))
        return r->quantity;
    return cpu ? k8s_quantity_from_milli(sum, format) : k8s_quantity_from_value(sum, format);
}

static void totals_name(struct totals *t, const struct k8s_resource_list *list)
{
    for (size_t i = 0; i < list->len; i++) {
        if (map_get(&t->by_name, list->items[i].name))
            continue;
        t->items[t->len] = (struct total){ .first = &list->items[i] };
        map_put(&t->by_name, list->items[i].name, &t->items[t->len]);
        t->len++;
    }
}

/* Resources that are in skipped, or that have no total, are left out. */
static void totals_add(struct totals *t, enum container_kind kind, const struct k8s_resource_list *list,
                       const struct k8s_resource_list *skipped)
{
    for (size_t i = 0; i < list->len; i++) {
        const struct k8s_resource *r = &list->items[i];
        struct total *total = map_get(&t->by_name, r->name);

        if (total && !(skipped && k8s_resource_list_get(skipped, r->name)))
            peak_add(&total->containers, kind, number_of(&r->quantity, r->name));
    }
}

static const struct k8s_resource_list *side_of(const struct k8s_resource_requirements *r, bool limits)
{
    return limits ? &r->limits : &r->requests;
}

/* Sums all resources in one pass, because each container may name others. */
static void totals_fill(struct totals *t, const struct k8s_pod *pod, bool limits)
{
    const struct k8s_resource_requirements *own = pod->spec.resources;
    const struct k8s_resource_list *extra_requests = &extra_of_pod(pod)->requests;
    size_t room = (own ? side_of(own, limits)->len : 0) + pod->spec.overhead.len + extra_requests->len;

    for (size_t i = 0; i < containers_len(pod); i++)
        room += side_of(&containers_at(pod, i).spec->resources, limits)->len;
    t->items = xcalloc(room + 1, sizeof(*t->items));
    if (own)
        totals_name(t, side_of(own, limits));
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        if (c.kind != CONTAINER_EPHEMERAL)
            totals_name(t, side_of(&c.spec->resources, limits));
    }
    if (!limits) {
        totals_name(t, &pod->spec.overhead);
        totals_name(t, extra_requests);
    }
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct k8s_resource_requirements *r = &c.spec->resources;

        totals_add(t, c.kind, side_of(r, limits), NULL);
        if (!limits) /* A limit stands in for a missing request. */
            totals_add(t, c.kind, &r->limits, &r->requests);
    }
}

static void totals_done(struct totals *t)
{
    free(t->items);
    map_done(&t->by_name);
}
DEFINE_CLEANUP_DONE(struct totals, totals_done)

static int64_t total_of_pod(const struct k8s_pod *pod, const struct total *total, bool limits, bool group_only)
{
    const char *name = total->first->name;
    const int64_t of_containers = peak_total(&total->containers);

    if (!limits)
        return pod_request_given(pod, name, of_containers);
    if (group_only)
        return pod_limit(pod, name);
    const int64_t declared = declared_limits_given(pod, name, of_containers);

    if (declared == 0) /* Zero means no limit, and the overhead does not make it one. */
        return 0;
    return resource_sum(declared, amount(&pod->spec.overhead, name));
}

/* group_only leaves out what the pod's cgroup does not know. The result is sorted by name. */
static bool whole_list(const struct k8s_pod *pod, bool limits, bool group_only, struct arena *arena,
                       struct k8s_resource_list *ret)
{
    AUTO(totals_done) struct totals totals = { .len = 0 };
    size_t len = 0;

    totals_fill(&totals, pod, limits);
    struct k8s_resource *items = arena_alloc(arena, (totals.len + 1) * sizeof(*items));

    if (!items)
        return false;
    for (size_t i = 0; i < totals.len; i++) {
        const struct k8s_resource *first = totals.items[i].first;

        if (group_only && !is_of_group(first->name))
            continue;
        const int64_t total = total_of_pod(pod, &totals.items[i], limits, group_only);

        if (total != 0 || !group_only)
            items[len++] = (struct k8s_resource){ first->name, quantity_of(total, first) };
    }
    k8s_resources_sort(items, len);
    *ret = (struct k8s_resource_list){ items, len };
    return true;
}

bool pod_resources(const struct k8s_pod *pod, const struct rt_resources *group, int64_t memory_request,
                   struct arena *arena, struct k8s_pod_status *ret)
{
    bool runs = str_eq(pod->status.phase, "Running");
    struct k8s_resource_requirements *reported = ARENA_NEW(arena, struct k8s_resource_requirements);
    struct k8s_resource_list requests, limits, allocated;
    if (!reported || !whole_list(pod, false, runs, arena, &requests) || !whole_list(pod, true, runs, arena, &limits) ||
        !whole_list(pod, false, false, arena, &allocated))
        return false;
    *reported = (struct k8s_resource_requirements){ .limits = limits, .requests = requests };
    ret->allocated_resources = allocated;
    ret->resources = runs && group ? resources_in_force(reported, group, memory_request, arena) : reported;
    return ret->resources;
}

/* ---- the groups that pods lie in ---- */

int64_t qos_group_request(const struct k8s_pod *pod)
{
    return pod_qos(pod) == QOS_BURSTABLE ? pod_request(pod, "cpu") : 0;
}

struct qos_groups qos_groups(int64_t burstable_milli, const struct rt_resources *all)
{
    return (struct qos_groups){ .of = {
                                    [QOS_GUARANTEED] = *all,
                                    [QOS_BURSTABLE].cpu_shares = rt_cpu_shares(burstable_milli),
                                    [QOS_BEST_EFFORT].cpu_shares = rt_cpu_shares(0),
                                } };
}

/* ---- user ids ---- */

bool pod_has_own_users(const struct k8s_pod *pod)
{
    return pod->spec.host_users.has && !pod->spec.host_users.value;
}

static uint64_t ids_end(const struct rt_ids *ids)
{
    return (uint64_t)ids->first + ids->len;
}

static int compare_ids(const void *a, const void *b)
{
    const struct rt_ids *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

bool users_choose(const struct user_pool *pool, const struct rt_ids *taken, size_t taken_len, struct rt_ids *ret)
{
    const uint32_t len = pool->ids_a_pod;
    AUTO(free) struct rt_ids *sorted = xcalloc(taken_len + 1, sizeof(*sorted));
    uint64_t first = pool->ids.first;

    for (size_t i = 0; i < taken_len; i++)
        sorted[i] = taken[i];
    qsort(sorted, taken_len, sizeof(*sorted), compare_ids);
    for (size_t i = 0; len && i < taken_len; i++)
        if (sorted[i].first < first + len && first < ids_end(&sorted[i]))
            first = (ids_end(&sorted[i]) + len - 1) / len * len;
    if (!len || first + len > ids_end(&pool->ids) || first + len > UINT32_MAX) /* the last id is nobody's: -1 */
        return false;
    *ret = (struct rt_ids){ (uint32_t)first, len };
    return true;
}
