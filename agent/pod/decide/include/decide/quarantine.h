/* SPDX-License-Identifier: Apache-2.0 */
/* quarantine.h - the treatment and the status of a pod that has crashed the agent or blocked its loop. Pure. */
#pragma once

#include "base/crash_log.h"
#include "decide/observed.h"
#include "decide/reasons.h"

enum quarantine {
    QUARANTINE_NONE,
    QUARANTINE_UNTIL_DELETION, /* The pod is left as it is. Once deleted, it is removed like an orphan. */
    QUARANTINE_PERMANENT,      /* Its removal has crashed or blocked too, so that is skipped as well. */
};

enum quarantine quarantine_of(struct crash_counts counts);
enum pod_reason quarantine_cause(struct crash_counts counts);
/*
 * Returns the object's status, marked as quarantined and not ready, or NULL if the arena is full. If the pod has been
 * stopped, the status is final. It reads nothing of the spec, which is the likely cause of the crashes.
 */
const struct k8s_pod_status *quarantine_status(const struct k8s_pod *pod, enum pod_reason cause, bool has_stopped,
                                               const struct now *now, struct arena *arena);
