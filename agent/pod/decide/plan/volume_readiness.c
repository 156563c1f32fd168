/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/volume_readiness.h"

static enum volume_readiness readiness_of(const struct pod_live *live, const char *volume)
{
    return (enum volume_readiness)(uintptr_t)map_get(&live->volume_readiness, volume);
}

static bool own_volumes_reach(const struct k8s_pod *pod, const struct pod_live *live, const struct k8s_container *c,
                              enum volume_readiness least)
{
    for (size_t i = 0; i < container_volumes_len(c); i++) {
        const struct k8s_volume *v = container_volume_at(pod, c, i);

        if (v && readiness_of(live, v->name) < least)
            return false;
    }
    return true;
}

static bool first_containers_are_served(const struct k8s_pod *pod, const struct pod_live *live, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!own_volumes_reach(pod, live, containers_at(pod, i).spec, VOLUME_READY))
            return false;
    return true;
}

bool container_has_volumes(const struct k8s_pod *pod, const struct pod_record *r, const char *container,
                           enum volume_readiness least)
{
    const bool pod_may_run = r->live.volumes_ready || (least < VOLUME_READY && r->live.volumes_partly_ready);
    struct container_ref c;

    return pod_may_run && containers_find(pod, container, &c) && own_volumes_reach(pod, &r->live, c.spec, least);
}

bool pod_has_all_volumes(const struct k8s_pod *pod, const struct pod_record *r)
{
    return r->live.volumes_ready && first_containers_are_served(pod, &r->live, containers_len(pod));
}

void record_volume_readiness(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result)
{
    struct pod_live *live = &r->live;
    const bool is_early = result->act == ACT_VOLUMES_PREPARE_EARLY;
    const enum volume_readiness reached = is_early ? VOLUME_LACKS_TOKENS : VOLUME_READY;

    live->volumes_partly_ready = is_early && result->code == 0;
    if (result->act == ACT_VOLUMES_TEARDOWN) {
        live->volumes_ready = false;
        map_done(&live->volume_readiness);
        return;
    }
    for (size_t i = 0; i < result->volumes_len; i++) {
        const struct volume_result *v = &result->volumes[i];

        if (v->is_set_up && !v->err.code && readiness_of(live, v->spec->name) < reached)
            (void)map_put(&live->volume_readiness, v->spec->name, (void *)(uintptr_t)reached);
    }
    if (is_early || live->volumes_ready)
        return;
    if (result->code == 0)
        live->volumes_ready = true;
    else if (pod && result->volumes_len > 0)
        live->volumes_ready =
            first_containers_are_served(pod, live, pod->spec.init_containers.len + pod->spec.containers.len);
}
