/* SPDX-License-Identifier: Apache-2.0 */
#include "victims.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "decide/record.h"
#include "events/events.h"
#include "pod/pods.h"
#include "policy.h"

enum { CLEANUP_MS = 30000 }; /* A victim has this long after its grace period to release its resources. */

struct victim {
    int64_t grace_ends_ms;
    bool has_soft_grace; /* The pod may have more than the minimum grace period. */
    bool overdue;
};

void victims_done(struct victims *v)
{
    map_destroy(&v->by_uid, free);
}

bool victims_contain(const struct victims *v, const char *uid)
{
    return map_get(&v->by_uid, uid) != NULL;
}

void victims_adopt(struct victims *v, const char *uid, int64_t grace_ms)
{
    if (victims_contain(v, uid))
        return;
    struct victim *victim = NEW(struct victim);
    *victim = (struct victim){ .grace_ends_ms = clock_boot_ms() + grace_ms, .has_soft_grace = true };
    (void)map_put(&v->by_uid, uid, victim);
}

void victims_evict(struct victims *v, const char *uid, const char *message, const struct json_map *annotations,
                   int64_t grace_ms)
{
    if (pods_evict(v->pods, uid, "Evicted", message, annotations, grace_ms) < 0)
        return;
    victims_adopt(v, uid, grace_ms);
    struct victim *victim = map_get(&v->by_uid, uid);
    victim->has_soft_grace = grace_ms > EVICTION_MIN_GRACE_MS;
}

bool victims_release(struct victims *v, const char *uid)
{
    struct pod_view pod;

    if (!victims_contain(v, uid) || (pods_find_uid(v->pods, uid, &pod) && !pod.is_cleaned))
        return false;
    free(map_remove(&v->by_uid, uid));
    return true;
}

static void victims_report_overdue(const struct victims *v, const char *uid)
{
    struct pod_view pod;

    if (!pods_find_uid(v->pods, uid, &pod))
        return;
    log_warn("eviction", "an evicted pod has not released its resources; no longer waiting for it", "pod=%s/%s",
             pod.namespace_, pod.name);
    if (!v->events || !pod.status || phase_is_terminal(phase_from_name(pod.status->phase)))
        return;
    const struct k8s_object_reference about = {
        .api_version = "v1", .kind = "Pod", .namespace = pod.namespace_, .name = pod.name, .uid = uid
    };
    events_record(v->events, &about, EVENT_WARNING, "ExceededGracePeriod",
                  "Container runtime did not kill the pod within specified grace period.");
}

bool victims_are_terminating(struct victims *v)
{
    const int64_t now_ms = clock_boot_ms();
    bool terminating = false;
    const char *uid;
    struct victim *victim;

    map_each_entry(uid, victim, &v->by_uid) {
        if (victims_release(v, uid))
            continue;
        if (now_ms < victim->grace_ends_ms + CLEANUP_MS) {
            terminating = true;
        } else if (!victim->overdue) {
            victim->overdue = true;
            victims_report_overdue(v, uid);
        }
    }
    return terminating;
}

void victims_cut_grace(struct victims *v)
{
    const int64_t ends_ms = clock_boot_ms() + EVICTION_MIN_GRACE_MS;
    const char *uid;
    struct victim *victim;

    map_each_entry(uid, victim, &v->by_uid) {
        if (!victim->has_soft_grace)
            continue;
        victim->has_soft_grace = false;
        /* The pod is already stopping, so it keeps its reason and its message. */
        (void)pods_evict(v->pods, uid, "Evicted", NULL, NULL, EVICTION_MIN_GRACE_MS);
        if (ends_ms < victim->grace_ends_ms)
            victim->grace_ends_ms = ends_ms;
    }
}
