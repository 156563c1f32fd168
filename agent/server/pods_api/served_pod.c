/* SPDX-License-Identifier: Apache-2.0 */
#include "served_pod.h"

#include "base/arena.h"
#include "base/str.h"

/* The API server's status may be from before a reboot. */
static void withhold_readiness(struct k8s_pod_status *status, struct arena *arena)
{
    struct k8s_pod_condition *items = arena_alloc(arena, (status->conditions.len + 1) * sizeof(*items));

    for (size_t i = 0; i < status->conditions.len; i++) {
        items[i] = status->conditions.items[i];
        if (!str_eq(items[i].type, "Ready") || !str_eq(items[i].status, "True"))
            continue;
        items[i].status = "False";
        items[i].reason = "ContainersNotReady";
        items[i].message = "Kubelet is initializing pod containers";
    }
    status->conditions.items = items;
}

bool served_pod_of_view(const struct pod_view *view, struct arena *arena, struct k8s_pod *ret)
{
    if (!view->pod && !view->quarantined)
        return false;
    *ret = view->pod ? *view->pod : *view->quarantined;
    if (view->status)
        ret->status = *view->status;
    else
        withhold_readiness(&ret->status, arena);
    ret->status.phase = str_or(ret->status.phase, "Pending");
    return true;
}
