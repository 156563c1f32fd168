/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/extra.h"

#include "base/minmax.h"
#include "base/str.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "k8s/pod_index.h"

static const struct k8s_extra_node_allocatable_resource no_extra;

const struct k8s_extra_node_allocatable_resource *extra_of_pod(const struct k8s_pod *pod)
{
    const struct k8s_extra_node_allocatable_resource *extra = k8s_pod_find_extra(pod, "");

    return extra ? extra : &no_extra;
}

const struct k8s_extra_node_allocatable_resource *extra_of_container(const struct k8s_pod *pod,
                                                                     const struct k8s_container *c)
{
    if (str_empty(c->name))
        return &no_extra;
    const struct k8s_extra_node_allocatable_resource *extra = k8s_pod_find_extra(pod, c->name);

    return extra ? extra : &no_extra;
}

static int64_t extra_memory_in(const struct k8s_resource_list *list)
{
    return max_i64(resource_list_amount(list, "memory"), 0);
}

static int64_t usable_shared_memory(const struct k8s_extra_node_allocatable_resource *extra)
{
    return max_i64(extra_memory_in(&extra->limits) - extra_memory_in(&extra->requests), 0);
}

struct extra_shared_memory extra_shared_memory(const struct k8s_pod *pod)
{
    struct extra_shared_memory shared = { .bytes = extra_memory_in(&extra_of_pod(pod)->requests) };

    if (shared.bytes == 0)
        return shared;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct k8s_extra_node_allocatable_resource *extra = extra_of_container(pod, c.spec);

        if (c.kind != CONTAINER_MAIN && c.kind != CONTAINER_SIDECAR) /* It does not run beside the others. */
            continue;
        shared.bytes = max_i64(shared.bytes - extra_memory_in(&extra->requests), 0);
        shared.usable_bytes = resource_sum(shared.usable_bytes, usable_shared_memory(extra));
    }
    return shared;
}

int64_t extra_memory_of_container(const struct k8s_pod *pod, const struct k8s_container *c,
                                  const struct extra_shared_memory *shared)
{
    const struct k8s_extra_node_allocatable_resource *extra = extra_of_container(pod, c);
    int64_t part_bytes = usable_shared_memory(extra);

    if (shared->bytes == 0)
        part_bytes = 0;
    else if (shared->bytes < shared->usable_bytes)
        part_bytes =
            (int64_t)((long double)part_bytes * (long double)shared->bytes / (long double)shared->usable_bytes);
    return resource_sum(extra_memory_in(&extra->requests), part_bytes);
}
