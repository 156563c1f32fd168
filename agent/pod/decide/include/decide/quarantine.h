/* SPDX-License-Identifier: Apache-2.0 */
/* quarantine.h - the treatment and the status of a pod on which the agent has crashed repeatedly. Pure. */
#pragma once

#include "decide/observed.h"

enum quarantine {
    QUARANTINE_NONE,
    QUARANTINE_UNTIL_DELETION, /* The pod is left as it is. Once deleted, it is removed like an orphan. */
    QUARANTINE_PERMANENT,      /* Its removal has crashed too, so that is skipped as well. */
};

enum quarantine quarantine_of(size_t crashes);
/*
 * Returns the object's status, marked as quarantined and not ready, or NULL if the arena is full. If the pod has been
 * stopped, the status is final. It reads nothing of the spec, which is the likely cause of the crashes.
 */
const struct k8s_pod_status *quarantine_status(const struct k8s_pod *pod, bool has_stopped, const struct now *now,
                                               struct arena *arena);
