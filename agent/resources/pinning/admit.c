/* SPDX-License-Identifier: Apache-2.0 */
/* admit.c - gives new pods, and admitted pods that have none, their assignments. */
#include "base/clock.h"
#include "decide/resources.h"
#include "pinning_private.h"

enum { DEVICE_POLL_MS = 250 };

static struct admission_result pinning_commit(struct pinning *p, struct pinned_pod *entry,
                                              const struct pod_assignment *a)
{
    entry->refusal = admission_admitted();
    entry->assignment = json_replace(&entry->arena, &pod_assignment_type, a);
    entry->revision = ++p->revision;
    entry->is_ready = false;
    (void)ledger_charge(&p->ledger, a); /* It was planned with this ledger. */
    pass_schedule(&p->pass);
    return admission_admitted();
}

static struct admission_result pinning_refuse(const struct pinning *p, struct pinned_pod *entry, const struct err *err)
{
    arena_unref(entry->arena);
    entry->arena = arena_new(SIZE_MAX);
    entry->refusal = admission_rejected(err->reason, arena_strdup(entry->arena, err->msg));
    entry->revision = p->revision;
    return entry->refusal;
}

static struct admission_result pinning_wait(const char *why)
{
    return (struct admission_result){ .outcome = ADMISSION_WAITS_FOR_ALLOCATION, .message = why };
}

/* Fills the ledger with the assignments of the pods that are neither stopping nor, by their UIDs, in victims. */
static void charge_staying_pods(const struct pinning *p, const struct map *victims, struct ledger *ret)
{
    const struct pinned_pod *other;

    ledger_init(ret, &p->topology, &p->policy);
    map_each(other, &p->pods) {
        if (!other->assignment || map_get(victims, other->assignment->uid))
            continue;
        if (p->listener.liveness(p->listener.user, other->assignment->uid) == POD_ACTIVE)
            (void)ledger_charge(ret, other->assignment);
    }
}

/* The scheduler counts the resources of a force-deleted pod as free, although its containers may still run. */
static bool fits_after_terminations(const struct pinning *p, const struct k8s_pod *pod,
                                    const struct device_pools *devices, struct arena *arena)
{
    struct device_pool *pools = arena_copy(arena, devices->items, devices->len * sizeof(*pools));
    const struct map no_victims = MAP_INIT;
    struct pod_assignment assignment;
    struct err err = ERR_INIT;
    struct ledger ledger;

    charge_staying_pods(p, &no_victims, &ledger);
    for (size_t i = 0; i < devices->len; i++)
        for (size_t k = 0; k < pools[i].len; k++)
            pools[i].groups[k].free += pools[i].groups[k].ending;
    return assign_pod(&ledger, pod, &(struct device_pools){ pools, devices->len }, arena, &assignment, &err) ==
           ASSIGN_OK;
}

static struct admission_result assign_new_pod(struct pinning *p, struct pinned_pod *entry, const struct k8s_pod *pod,
                                              struct arena *arena)
{
    const int64_t began_ns = clock_boot_ns();
    struct device_pools devices = { .len = 0 };
    struct pod_assignment assignment;
    struct err err = ERR_INIT;

    if (p->policy.topology != TOPOLOGY_NONE) {
        const char *why = NULL;

        if (!p->opts.devices(p->opts.user, pod, arena, &devices, &why))
            return pinning_wait(why);
    }
    const enum assign_failure failure = assign_pod(&p->ledger, pod, &devices, arena, &assignment, &err);
    if (failure && fits_after_terminations(p, pod, &devices, arena))
        return pinning_wait("a terminating pod still has the CPUs, memory or devices");
    pinning_count_admission(p, &assignment, failure, clock_boot_ns() - began_ns);
    return failure ? pinning_refuse(p, entry, &err) : pinning_commit(p, entry, &assignment);
}

/* The pod was admitted under another policy or topology. It cannot be rejected, so any alignment is accepted. */
static struct admission_result assign_admitted_pod(struct pinning *p, struct pinned_pod *entry,
                                                   const struct k8s_pod *pod, struct arena *arena)
{
    struct pinning_policy policy = p->policy;
    struct ledger ledger = p->ledger;
    struct pod_assignment assignment;
    struct err err = ERR_INIT;

    ledger.policy = &policy;
    if (policy.topology != TOPOLOGY_NONE)
        policy.topology = TOPOLOGY_BEST_EFFORT;
    struct ledger nearby = ledger; /* The pod's pages and devices are on its previous nodes. */
    const struct device_pools no_devices = { .len = 0 };
    ledger_confine(&nearby, entry->previous_nodes);
    if (assign_pod(&nearby, pod, &no_devices, arena, &assignment, &err) == ASSIGN_OK)
        return pinning_commit(p, entry, &assignment);
    if (assign_pod(&ledger, pod, &no_devices, arena, &assignment, &err) != ASSIGN_OK)
        return pinning_refuse(p, entry, &err);
    return pinning_commit(p, entry, &assignment);
}

struct admission_result pinning_request(struct pod_pinning *port, const struct k8s_pod *pod, bool is_admitted,
                                        struct arena *arena)
{
    struct pinning *p = pinning_of(port);
    struct pinned_pod *entry = map_get(&p->pods, pod->metadata.uid);

    if (entry && entry->assignment)
        return admission_admitted();
    if (!assignment_is_needed(&p->policy, pod)) {
        if (!is_admitted)
            pinning_count_admission(p, NULL, ASSIGN_OK, 0);
        return admission_admitted();
    }
    AUTO(arena_unref) struct arena *scratch = arena_new(SIZE_MAX);
    struct admission_result result;

    pinning_release_ended(p);
    entry = pinned_pod_add(p, pod->metadata.uid);
    if (!is_admitted)
        result = assign_new_pod(p, entry, pod, scratch);
    else if (!entry->refusal.message || entry->revision != p->revision)
        result = assign_admitted_pod(p, entry, pod, scratch);
    else
        result = entry->refusal; /* Nothing has changed since the last attempt. */

    if (admission_is_pending(&result))
        pass_set_deadline(&p->pass, &entry->retry_deadline, DEVICE_POLL_MS);
    result.message = arena_strdup(arena, result.message);
    return result;
}

/* The pools do not say on which NUMA nodes a victim's devices are, so each group gets the benefit of all of them. */
static struct device_pools pools_after_preemption(const struct device_pools *devices, const struct pod_ledger *l,
                                                  struct arena *arena)
{
    struct device_pool *pools = arena_copy(arena, devices->items, devices->len * sizeof(*pools));

    for (size_t i = 0; i < devices->len; i++) {
        int64_t released = 0;

        for (size_t k = 0; k < l->len; k++)
            if (l->entries[k].is_victim)
                released += ledger_amount(&l->entries[k], pools[i].resource);
        for (size_t k = 0; k < pools[i].len; k++) {
            struct device_group *group = &pools[i].groups[k];

            group->free += group->ending + released;
            if (group->free > group->total)
                group->free = group->total;
        }
    }
    return (struct device_pools){ pools, devices->len };
}

struct admission_result pinning_check_preemption(struct pod_pinning *port, const struct k8s_pod *pod,
                                                 const struct pod_ledger *l, struct arena *arena)
{
    struct pinning *p = pinning_of(port);
    const struct pinned_pod *entry = map_get(&p->pods, pod->metadata.uid);

    if ((entry && entry->assignment) || !assignment_is_needed(&p->policy, pod))
        return admission_admitted();

    AUTO(arena_unref) struct arena *scratch = arena_new(SIZE_MAX);
    AUTO(map_done) struct map victims = MAP_INIT;
    const int64_t began_ns = clock_boot_ns();
    struct device_pools devices = { .len = 0 };
    struct pod_assignment assignment;
    struct err err = ERR_INIT;
    struct ledger ledger;
    const char *why = NULL;

    if (p->policy.topology != TOPOLOGY_NONE) {
        if (!p->opts.devices(p->opts.user, pod, scratch, &devices, &why))
            devices.len = 0; /* The CPUs and the memory are checked without them. */
    }
    for (size_t i = 0; i < l->len; i++)
        if (l->entries[i].is_victim)
            (void)map_put(&victims, l->entries[i].pod->metadata.uid, &l->entries[i]);
    charge_staying_pods(p, &victims, &ledger);
    devices = pools_after_preemption(&devices, l, scratch);

    const enum assign_failure failure = assign_pod(&ledger, pod, &devices, scratch, &assignment, &err);
    if (!failure)
        return admission_admitted();
    pinning_count_admission(p, &assignment, failure, clock_boot_ns() - began_ns);
    return admission_rejected(arena_strdup(arena, err.reason), arena_strdup(arena, err.msg));
}

static bool any_request_differs(const struct k8s_pod *from, const struct k8s_pod *to, const char *resource)
{
    for (size_t i = 0; i < containers_len(to); i++) {
        const struct k8s_container *c = containers_at(to, i).spec;
        struct container_ref old;

        if (containers_find(from, c->name, &old) &&
            container_request(c, resource) != container_request(old.spec, resource))
            return true;
    }
    return false;
}

const char *pinning_resize_refusal(struct pod_pinning *port, const struct k8s_pod *from, const struct k8s_pod *to)
{
    const struct pinning_policy *policy = &pinning_of(port)->policy;

    if (pod_qos(to) != QOS_GUARANTEED)
        return NULL;
    if (policy->static_cpus && any_request_differs(from, to, "cpu"))
        return "Resize is infeasible for Guaranteed Pods alongside CPU Manager policy \"static\"";
    if (policy->static_memory && any_request_differs(from, to, "memory"))
        return "Resize is infeasible for Guaranteed Pods alongside Memory Manager policy \"Static\"";
    return NULL;
}
