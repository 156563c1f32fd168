/* SPDX-License-Identifier: Apache-2.0 */
/* container_state.c - questions about the state of a pod and its containers that several decisions share. */
#include <stdio.h>

#include "base/str.h"
#include "decide/observed.h"
#include "decide/plan.h"
#include "decide/prefetch.h"
#include "decide_private.h"

struct container_record *container_record_at(const struct pod_record *r, size_t i, const char *name)
{
    if (i < r->containers_len && str_eq(r->containers[i].name, name))
        return &r->containers[i];
    return pod_record_container(r, name);
}

const struct observed_sandbox *sandbox_usable(const struct k8s_pod *pod, const struct pod_observed *observed)
{
    if (observed->sandboxes_len == 0 || !observed->sandboxes[0].ready || sandbox_is_revoked(observed))
        return NULL;
    bool needs_address = pod && !pod->spec.host_network;
    return needs_address && observed->sandboxes[0].ips_len == 0 ? NULL : &observed->sandboxes[0];
}

bool run_is_in_sandbox(const struct rt_container *run, const struct observed_sandbox *sandbox)
{
    return sandbox && run->state != RT_CONTAINER_NONE && str_eq(sandbox->id, run->sandbox_id);
}

bool container_has_run_in_sandbox(const struct container_record *rec, const struct observed_sandbox *sandbox)
{
    if (rec->before_restart_all)
        return false;
    return run_is_in_sandbox(rec->current, sandbox) || run_is_in_sandbox(rec->previous, sandbox);
}

bool pod_is_initialized(const struct k8s_pod *pod, const struct pod_record *r, const struct observed_sandbox *sandbox)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (c.kind == CONTAINER_MAIN && rec && container_has_run_in_sandbox(rec, sandbox))
            return true;
    }
    return false;
}

bool container_is_changed(const struct container_ref *c, const struct container_record *rec)
{
    if (rec && c->kind == CONTAINER_INIT && rec->current->state == RT_CONTAINER_RUNNING)
        return false; /* As on a kubelet, it finishes with its old image. */
    return rec && !str_empty(rec->current->image) && !str_eq(rec->current->image, c->spec->image);
}

bool container_is_done(const struct k8s_pod *pod, const struct container_ref *c, const struct container_record *rec)
{
    if (!rec || rec->current->state != RT_CONTAINER_EXITED)
        return false;
    if (rec->live.end_is_final)
        return true;
    return exit_outcome_of(pod, c, rec->stop, rec->current->exit_code) == EXIT_IS_FINAL;
}

/* Every container that counts has ended and is not started again. */
static bool containers_complete(const struct k8s_pod *pod, const struct pod_record *r)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        bool done = container_is_done(pod, &c, rec);
        /* "If a Pod's init container fails and restartPolicy is Never, the whole Pod is failed." */
        if (c.kind == CONTAINER_INIT && done && rec->current->exit_code != 0)
            return true;
        if (container_traits(c.kind)->counts_for_completion && !done)
            return false;
    }
    return true;
}

bool pod_ends(const struct k8s_pod *pod, const struct pod_record *r)
{
    if (!pod || r->stop != STOP_NONE)
        return true;
    if (r->verdict == VERDICT_REJECTED || phase_is_terminal(r->phase))
        return true;
    return !r->restarting_all && containers_complete(pod, r);
}

bool pod_may_restart_all(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        for (size_t n = 0; n < c->restart_policy_rules.len; n++)
            if (str_eq(c->restart_policy_rules.items[n].action, "RestartAllContainers"))
                return true;
    }
    return false;
}

bool pod_is_alive(const struct pod_record *r, const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->containers_len; i++)
        if (observed->containers[i]->state == RT_CONTAINER_RUNNING)
            return true;
    for (size_t i = 0; i < r->containers_len; i++) {
        enum pod_act act = r->containers[i].live.in_flight;
        if (act == ACT_CONTAINER_CREATE || act == ACT_CONTAINER_START || act == ACT_CONTAINER_STOP)
            return true;
    }
    return false;
}

/* A stored pod may be out of date: it may have been deleted, or a power cut may have rolled its record back. A manifest
 * is read in a moment, so its pod always waits. The API server may be unreachable, so its pods wait only for a while,
 * and only if they would have to start from scratch. */
bool pod_waits_for_source(const struct k8s_pod *pod, const struct pod_observed *observed, bool awaits_api)
{
    if (!pod || observed->in_source || observed->sources_ready)
        return false;
    if (pod_is_static(pod))
        return str_eq(pod_source(pod), "file");
    return awaits_api && !(observed->sandboxes_len && observed->sandboxes[0].ready);
}

/* The logs of the current and of the previous run can still be requested. */
bool pod_keeps_log(const struct pod_record *r, const struct rt_container *run, const struct pod_policy *policy)
{
    const struct container_record *rec = pod_record_container(r, run->name);
    if (r->stop == STOP_EVICTED && policy->disk_is_short)
        return false; /* The logs count as the pod's disk usage, so its eviction must free them. */
    return rec && (run->attempt == rec->current->attempt || run->attempt == rec->previous->attempt);
}

bool lane_is_busy(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight != ACT_NONE)
            return true;
    for (int lane = 0; lane < LANE_NR; lane++)
        if (lane != LANE_API && r->live.in_flight[lane] != ACT_NONE)
            return true;
    return prefetch_any_in_flight(r);
}

const char *pod_display_name(const struct k8s_pod *pod, char *out, size_t size)
{
    (void)snprintf(out, size, "%s_%s(%s)", str_or(pod->metadata.name, ""), str_or(pod->metadata.namespace, ""),
                   str_or(pod->metadata.uid, ""));
    return out;
}
