/* SPDX-License-Identifier: Apache-2.0 */
/* volumes.c - plans the set-up of a pod's volumes, and the refresh of their contents. */
#include "decide/resources.h"
#include "decide/volume_readiness.h"
#include "planner.h"

/* A token takes a request to the API server. The volumes of a new pod are therefore prepared without their tokens
 * first, so that containers can be created meanwhile. That is impossible with fsGroup, which is applied only once, and
 * with a subPath, which is mounted as it is when its container is created. */
static bool volumes_can_be_prepared_early(const struct planner *p)
{
    if (p->r->live.volumes_ready || p->r->live.volumes_partly_ready || p->observed->containers_len > 0)
        return false;
    if (pod_volume_to_own(p->pod))
        return false;

    for (size_t i = 0; i < p->pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &p->pod->spec.volumes.items[i];

        if (volume->projected && pod_mounts_part_of(p->pod, volume->name))
            return false;
    }
    return true;
}

static bool has_expiring_source(const struct k8s_projected_volume_source *projected)
{
    if (!projected)
        return false;
    for (size_t i = 0; i < projected->sources.len; i++) {
        const struct k8s_volume_projection *source = &projected->sources.items[i];

        if (source->service_account_token || source->pod_certificate || source->cluster_trust_bundle)
            return true;
    }
    return false;
}

/* A terminating pod's ConfigMaps and Secrets are often deleted with it, so only its credentials are kept current. */
bool pod_refreshes_volume(const struct k8s_pod *pod, const struct pod_record *r, const struct k8s_volume *v)
{
    return pod_ends(pod, r) ? has_expiring_source(v->projected) : volume_has_content(v);
}

/* A refresh is not retried and reports no error, because a prepare of all volumes follows it unless the pod ends. */
void plan_contents(struct planner *p)
{
    const struct pod_live *live = &p->r->live;

    if (!p->pod || !live->contents_stale || p->observed->containers_len == 0)
        return;
    if (p->observed->dependencies.refs != REFS_ALL || live->in_flight[LANE_CONTENTS] != ACT_NONE)
        return;

    for (size_t i = 0; i < p->pod->spec.volumes.len; i++) {
        if (pod_refreshes_volume(p->pod, p->r, &p->pod->spec.volumes.items[i])) {
            planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_REFRESH });
            return;
        }
    }
}

void plan_volumes(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    const enum refs_known refs = p->observed->dependencies.refs;

    if (!live->on_disk)
        return;
    if (pod_has_all_volumes(p->pod, p->r) && !live->volumes_stale)
        return;

    /* While one volume is slow or fails, the contents of the others stay current. */
    if (live->in_flight[LANE_VOLUMES] != ACT_NONE) {
        plan_contents(p);
        return;
    }
    if (!planner_may_try(p, &live->volumes)) {
        plan_contents(p);
        return;
    }

    if (refs == REFS_ALL)
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_PREPARE });
    else if (refs == REFS_OBJECTS && volumes_can_be_prepared_early(p))
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_PREPARE_EARLY });
}
