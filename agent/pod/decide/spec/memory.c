/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/memory.h"

#include "base/str.h"
#include "decide/admission.h"
#include "decide/extra.h"
#include "decide/resources.h"

static int64_t memory_in(const struct k8s_resource_list *list)
{
    const struct k8s_quantity *q = k8s_resource_list_get(list, "memory");

    return q ? k8s_quantity_value(q) : 0;
}

/* ---- swap ---- */

static bool container_may_swap(const struct k8s_pod *pod, const struct k8s_container *c,
                               const struct memory_policy *policy)
{
    return policy->cgroup_v2 && policy->limited_swap && !pod_is_critical(pod) && pod_qos(pod) == QOS_BURSTABLE &&
           container_request(c, "memory") != memory_in(&c->resources.limits);
}

/* A container gets the same share of the node's swap as it requests of the node's memory. */
static int64_t swap_share(int64_t request_bytes, const struct compute_facts *facts)
{
    if (request_bytes <= 0 || request_bytes > facts->memory_capacity_bytes)
        return 0;
    return (int64_t)((double)request_bytes / (double)facts->memory_capacity_bytes *
                     (double)facts->memory.swap_capacity_bytes);
}

static bool restarts_for_memory(const struct k8s_container *c)
{
    for (size_t i = 0; i < c->resize_policy.len; i++)
        if (str_eq(c->resize_policy.items[i].resource_name, "memory"))
            return str_eq(c->resize_policy.items[i].restart_policy, "RestartContainer");
    return false;
}

bool memory_resize_affects_swap(const struct k8s_pod *allocated, const struct k8s_pod *desired,
                                const struct memory_policy *policy)
{
    for (size_t i = 0; i < containers_len(desired); i++) {
        const struct k8s_container *to = containers_at(desired, i).spec;
        struct container_ref from;

        if (!containers_find(allocated, to->name, &from) || restarts_for_memory(from.spec))
            continue;
        if (container_request(from.spec, "memory") == container_request(to, "memory"))
            continue;
        if (container_may_swap(allocated, from.spec, policy) || container_may_swap(desired, to, policy))
            return true;
    }
    return false;
}

/* ---- throttling and protection ---- */

/* Returns 0 if no whole page lies between the request and the threshold. */
static int64_t throttling_threshold(int64_t request_bytes, int64_t ceiling_bytes, const struct memory_policy *policy)
{
    if (policy->throttling_factor <= 0 || ceiling_bytes <= request_bytes)
        return 0;
    const double exact = (double)request_bytes + (double)(ceiling_bytes - request_bytes) * policy->throttling_factor;
    const int64_t bytes = exact < (double)ceiling_bytes ? (int64_t)exact : ceiling_bytes;
    const int64_t rounded = bytes - bytes % policy->page_bytes;

    return rounded > request_bytes ? rounded : 0;
}

static void protect_request(const struct k8s_pod *pod, int64_t request_bytes, struct memory_controls *controls)
{
    const enum qos qos = pod_qos(pod);

    controls->min_bytes = qos == QOS_GUARANTEED ? request_bytes : 0;
    controls->low_bytes = qos == QOS_BURSTABLE ? request_bytes : 0;
}

struct memory_controls memory_controls_of_container(const struct k8s_pod *pod, const struct k8s_container *c,
                                                    const struct compute_facts *facts)
{
    const struct memory_policy *policy = &facts->memory;
    struct memory_controls controls = { .swap_bytes = 0 };

    if (!policy->cgroup_v2)
        return controls;
    const int64_t own_request_bytes = container_request(c, "memory");
    const int64_t request_bytes = resource_sum(own_request_bytes, memory_in(&extra_of_container(pod, c)->requests));
    const int64_t limit_bytes = container_limit_with_extra(pod, c, "memory");
    const bool has_pod_limit = pod->spec.resources && memory_in(&pod->spec.resources->limits) > 0;
    /* Without a limit of its own, the container is throttled by the cgroup of a pod that has one. */
    const bool is_throttled = limit_bytes ? own_request_bytes != memory_in(&c->resources.limits) : !has_pod_limit;

    if (container_may_swap(pod, c, policy))
        controls.swap_bytes = swap_share(own_request_bytes, facts);
    if (is_throttled)
        controls.high_bytes =
            throttling_threshold(request_bytes, limit_bytes ? limit_bytes : policy->allocatable_bytes, policy);
    if (policy->tiered_reservation)
        protect_request(pod, request_bytes, &controls);
    return controls;
}

struct memory_controls memory_controls_of_pod(const struct k8s_pod *pod, const struct compute_facts *facts)
{
    const struct memory_policy *policy = &facts->memory;
    struct memory_controls controls = { .swap_bytes = 0 };

    if (policy->cgroup_v2 && pod_has_own_resources(pod))
        controls.high_bytes = throttling_threshold(pod_request(pod, "memory"), pod_limit(pod, "memory"), policy);
    if (policy->cgroup_v2 && policy->tiered_reservation)
        protect_request(pod, pod_request(pod, "memory"), &controls);
    return controls;
}

/* ---- updates, in which 0 keeps a value and -1 removes it ---- */

static int64_t value_or_removal(int64_t bytes)
{
    return bytes ? bytes : -1;
}

static int64_t control_update(int64_t now_bytes, int64_t wanted_bytes)
{
    const int64_t current_bytes = now_bytes > 0 ? now_bytes : 0;

    if (current_bytes == wanted_bytes)
        return 0;
    return value_or_removal(wanted_bytes);
}

bool memory_controls_update(const struct rt_resources *now, const struct memory_controls *wanted,
                            struct rt_resources *update)
{
    update->swap_bytes = control_update(now->swap_bytes, wanted->swap_bytes);
    update->memory_high_bytes = control_update(now->memory_high_bytes, wanted->high_bytes);
    update->memory_min_bytes = control_update(now->memory_min_bytes, wanted->min_bytes);
    update->memory_low_bytes = control_update(now->memory_low_bytes, wanted->low_bytes);
    return update->swap_bytes || update->memory_high_bytes || update->memory_min_bytes || update->memory_low_bytes;
}

void memory_protect_qos_groups(const struct memory_controls *pods, const struct memory_policy *policy,
                               struct qos_groups *groups)
{
    if (!policy->cgroup_v2)
        return;
    groups->of[QOS_GUARANTEED].memory_min_bytes = value_or_removal(pods->min_bytes + pods->low_bytes);
    groups->of[QOS_GUARANTEED].memory_low_bytes = value_or_removal(pods->low_bytes);
    groups->of[QOS_BURSTABLE].memory_low_bytes = value_or_removal(pods->low_bytes);
}
