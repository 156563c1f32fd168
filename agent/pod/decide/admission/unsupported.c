/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/unsupported.h"

#include <assert.h>

#include "base/arena.h"
#include "base/limits.h"
#include "decide/features.h"
#include "decide/resources.h"
#include "decide/unknown_fields.h"

static const char *find_unsupported_field(const struct k8s_pod *pod)
{
    static_assert(LIMIT_POD_CONTAINERS == 1000, "The message names the limit.");

    /* The API server rejects this combination too, unless an alpha feature is enabled. */
    if (pod_has_own_users(pod) && pod->spec.host_network)
        return "spec.hostUsers=false with hostNetwork";
    /* Admission rejects these two, but not in a pod that was running before this agent took it over. */
    if (pod_is_isolated(pod))
        return "spec.podNetwork";
    if (pod_has_pids_limit(pod))
        return "spec.resources.limits.pids";
    if (pod->spec.init_containers.len + pod->spec.containers.len > LIMIT_POD_CONTAINERS)
        return "a pod with more than 1000 containers";
    return NULL;
}

const char *unsupported_message(const struct k8s_pod *pod, const struct json_paths *unknown, const char *volume,
                                struct arena *arena)
{
    const char *field = find_unsupported_field(pod);

    if (!field)
        field = volume;
    if (field)
        return arena_printf(arena, "%s is not supported by oarsman", field);

    field = unknown_fields_find_nul(unknown);
    if (field)
        return arena_printf(arena, "%s contains a NUL character", field);
    return NULL;
}
