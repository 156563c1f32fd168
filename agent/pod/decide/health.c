/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/health.h"

#include "base/arena.h"
#include "decide_private.h"

const struct k8s_probe *probe_of(const struct k8s_container *spec, enum probe_kind kind)
{
    const struct k8s_probe *const probes[PROBE_KIND_NR] = {
        [PROBE_STARTUP] = spec->startup_probe,
        [PROBE_READINESS] = spec->readiness_probe,
        [PROBE_LIVENESS] = spec->liveness_probe,
    };
    return probes[kind];
}

bool container_has_passed(const struct container_ref *c, const struct container_record *rec, enum probe_kind kind)
{
    return !probe_of(c->spec, kind) || rec->health.probes[kind] == PROBE_PASSED;
}

bool container_is_started(const struct container_ref *c, const struct container_record *rec)
{
    return rec && rec->current->state == RT_CONTAINER_RUNNING && container_has_passed(c, rec, PROBE_STARTUP);
}

/* An init container is ready when it has done its work. */
bool container_is_ready(const struct container_ref *c, const struct container_record *rec)
{
    if (c->kind == CONTAINER_INIT)
        return rec && rec->current->state == RT_CONTAINER_EXITED && rec->current->exit_code == 0 &&
               !run_is_replaced(rec);
    return container_is_started(c, rec) && container_has_passed(c, rec, PROBE_READINESS);
}

bool container_delays_initialization(const struct container_ref *c, const struct container_record *rec)
{
    if (c->kind == CONTAINER_INIT)
        return !container_is_ready(c, rec);
    return c->kind == CONTAINER_SIDECAR && (!container_is_started(c, rec) || rec->stop != RUN_STOP_NONE);
}

enum probe_kind container_failed_probe(const struct container_record *rec)
{
    if (rec->health.probes[PROBE_LIVENESS] == PROBE_FAILED)
        return PROBE_LIVENESS;
    return rec->health.probes[PROBE_STARTUP] == PROBE_FAILED ? PROBE_STARTUP : PROBE_KIND_NR;
}

/* A kubelet begins to probe a container only after it has tried to start the main containers behind it. A program may
 * need those to become healthy, so no probe kills it during their first pull or postStart hook. This returns
 * the position of the last such container, or 0. */
static size_t last_awaited_container(const struct k8s_pod *pod, const struct pod_record *r)
{
    size_t last = 0;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        if (c.kind != CONTAINER_MAIN || !rec || rec->previous->state != RT_CONTAINER_NONE)
            continue;
        if (rec->live.in_flight == ACT_IMAGE_PULL && rec->current->state == RT_CONTAINER_NONE && !rec->live.pull.reason)
            last = i;
        if (rec->live.in_flight == ACT_CONTAINER_START && c.spec->lifecycle && c.spec->lifecycle->post_start)
            last = i;
    }
    return last;
}

static bool probe_applies(const struct container_ref *c, const struct container_record *rec, enum probe_kind kind,
                          bool only_readiness)
{
    if (!probe_of(c->spec, kind) || rec->current->state != RT_CONTAINER_RUNNING)
        return false;
    if (only_readiness && kind != PROBE_READINESS)
        return false;

    /* The startup probe runs until it has passed, and the other two from then on. */
    const bool has_started = container_has_passed(c, rec, PROBE_STARTUP);
    return kind == PROBE_STARTUP ? !has_started : has_started;
}

const char *pod_address(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy)
{
    if (pod->spec.host_network)
        return policy->host_ips_len ? policy->host_ips[0] : NULL;
    return r->pod_ips ? r->pod_ips[0] : NULL;
}

size_t probe_targets(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy,
                     struct arena *arena, const struct probe_target **ret)
{
    const size_t awaited = last_awaited_container(pod, r);
    struct probe_target *targets = NULL;
    size_t len = 0;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (!rec)
            continue;
        const bool only_readiness = r->stop != STOP_NONE || (c.kind == CONTAINER_MAIN && i < awaited);
        for (int kind = 0; kind < PROBE_KIND_NR; kind++) {
            if (!probe_applies(&c, rec, (enum probe_kind)kind, only_readiness))
                continue;
            if (!targets)
                targets = arena_alloc(arena, containers_len(pod) * PROBE_KIND_NR * sizeof(*targets));
            if (!targets)
                break;
            targets[len++] = (struct probe_target){
                .spec = c.spec,
                .probe = probe_of(c.spec, (enum probe_kind)kind),
                .kind = (enum probe_kind)kind,
                .attempt = rec->current->attempt,
                .id = rec->current->id,
                .address = pod_address(pod, r, policy),
                .started_boot_ns = rec->live.started.boot_ns,
                .verdict = rec->health.probes[kind],
            };
        }
    }
    *ret = targets;
    return len;
}
