/* SPDX-License-Identifier: Apache-2.0 */
/*
 * observe.c - reads a pod's state from the runtime with synchronous calls, and converts it for decide/.
 *
 * Two kinds of change are held back. The effect of an action in flight is visible only after the action has completed.
 * A container's exit is visible only together with its termination message, so that no status has one without the
 * other.
 */
#include "worker/observe.h"

#include "base/str.h"
#include "decide/plan.h"
#include "decide/status.h"
#include "decide/storage.h"
#include "worker/network_policy.h"

/* ---- Containers ---- */

struct rt_container_list worker_containers(const struct pod_worker *w)
{
    struct rt_containers *containers = w->pods->providers->runtime->containers;

    return containers->ops->list(containers, w->record->uid);
}

const struct rt_container *worker_find_container(const struct pod_worker *w, const char *id)
{
    struct rt_containers *containers = w->pods->providers->runtime->containers;

    return id ? containers->ops->find(containers, id) : NULL;
}

/* Returns the container state that the planner should see, or NULL to hide the container. */
static const struct rt_container *observe_container(struct pod_worker *w, const struct rt_container *c, bool *all_known)
{
    const struct container_record *rec = pod_record_container(w->record, c->name);
    const struct rt_container *recorded = rec && str_eq(rec->current->id, c->id) ? rec->current : NULL;
    const enum pod_act act = rec ? rec->live.in_flight : ACT_NONE;

    if (c->state == RT_CONTAINER_EXITED) {
        const struct rt_container *exited = worker_exit_of(w, c);

        if (exited)
            return exited;
        *all_known = false;
        return recorded;
    }
    if (act == ACT_CONTAINER_CREATE && c->attempt >= rec->next_attempt)
        return recorded;
    if (act == ACT_CONTAINER_START && c->state == RT_CONTAINER_RUNNING)
        return recorded;
    return c;
}

/* Returns false if the state of some container is not known yet. */
static bool observe_containers(struct pod_worker *w, struct pod_observed *observed, struct arena *arena)
{
    const struct rt_container_list list = worker_containers(w);
    const struct rt_container **items = arena_alloc(arena, (list.len + 1) * sizeof(*items));
    bool all_known = true;

    worker_exits_prune(w, &list);
    if (!items)
        return false;
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_container *c = observe_container(w, list.items[i], &all_known);

        if (c)
            items[observed->containers_len++] = c;
    }
    observed->containers = items;
    return all_known;
}

/* ---- Sandboxes ---- */

/* The newest comes first. */
static struct rt_sandbox_list list_sandboxes(const struct pod_worker *w)
{
    struct rt_sandboxes *sandboxes = w->pods->providers->runtime->sandboxes;

    return sandboxes->ops->list(sandboxes, w->record->uid);
}

const struct rt_sandbox *worker_newest_sandbox(const struct pod_worker *w)
{
    const struct rt_sandbox_list list = list_sandboxes(w);

    return list.len ? &list.items[0] : NULL;
}

size_t worker_addresses(const struct pod_worker *w, const struct rt_sandbox *s, struct arena *arena,
                        const char *const **ret)
{
    const struct pod_policy *node = &w->pods->settings->policy;

    return pod_addresses(s->ips.items, s->ips.len, node->host_ips_len ? node->host_ips[0] : NULL, arena, ret);
}

/* Returns false if the arena is full. */
static bool observe_sandboxes(struct pod_worker *w, struct pod_observed *observed, struct arena *arena)
{
    const struct rt_sandbox_list list = list_sandboxes(w);
    const bool is_creating = w->record->live.in_flight[LANE_SANDBOX] == ACT_SANDBOX_CREATE;
    struct observed_sandbox *items = arena_alloc(arena, (list.len + 1) * sizeof(*items));

    if (!items)
        return false;
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_sandbox *s = &list.items[i];

        if (is_creating && s->attempt >= w->record->next_sandbox_attempt)
            continue;
        struct observed_sandbox *item = &items[observed->sandboxes_len++];

        *item = (struct observed_sandbox){ .id = s->id,
                                           .attempt = s->attempt,
                                           .ready = s->state == RT_SANDBOX_READY,
                                           .is_revoked = worker_revokes_sandbox(w, s),
                                           .resources = arena_copy(arena, &s->resources, sizeof(s->resources)) };
        item->ips_len = worker_addresses(w, s, arena, &item->ips);
    }
    observed->sandboxes = items;
    return true;
}

/* ---- The whole pod ---- */

/* A pod that has ended has released its devices. Its status keeps their last health, which may explain a failure. */
static const struct observed_devices *observe_devices(const struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);

    if (!w->has_ended && !phase_is_terminal(w->record->phase))
        return pod_devices_seen(w->pods->providers->devices, pod, arena);
    const struct k8s_pod_status *last = w->status.latest.status ? w->status.latest.status : &pod->status;
    struct observed_devices *observed = arena_alloc(arena, (pod->spec.containers.len + 1) * sizeof(*observed));

    if (!observed)
        return NULL;
    for (size_t i = 0; i < last->container_statuses.len; i++) {
        const struct k8s_container_status *s = &last->container_statuses.items[i];
        struct container_ref c;
        void *copy; /* The next status frees the last one. */

        if (!s->allocated_resources_status.len || !containers_find(pod, s->name, &c) || c.kind != CONTAINER_MAIN)
            continue;
        if (json_copy(&k8s_container_status_type, s, 0, arena, &copy) < 0)
            continue;
        s = copy;
        observed[c.index] =
            (struct observed_devices){ s->allocated_resources_status.items, s->allocated_resources_status.len };
    }
    return observed;
}

/* Storage systems give their own pods the highest priority that a user can define. */
enum halt_group worker_halt_group(const struct pod_worker *w)
{
    enum { HIGHEST_USER_PRIORITY = 1000000000 };
    const struct k8s_pod *pod = worker_pod(w);

    if (!pod)
        return HALT_WORKLOADS;
    if (pod_is_static(pod) || pod->spec.priority.value >= HIGHEST_USER_PRIORITY)
        return HALT_INFRASTRUCTURE;
    return pod_may_be_driver(pod, w->pods->settings->root_dir) ? HALT_INFRASTRUCTURE : HALT_WORKLOADS;
}

static void observe_halt(const struct pod_worker *w, struct pod_observed *observed)
{
    if (!w->pods->halt.has_withdrawn[HALT_WORKLOADS])
        return;
    const enum halt_group group = worker_halt_group(w);

    observed->halt_boot_ns = w->pods->halt.deadline_boot_ns[group];
    observed->is_withdrawn = w->pods->halt.has_withdrawn[group];
}

struct pod_observed worker_observe(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->pods;
    const struct rt_health health = worker_update_backend(w, arena);
    struct pod_observed observed = {
        .devices = w->object ? observe_devices(w, arena) : NULL,
        .sources_ready = p->sources_ready || w->is_removed,
        .in_source = w->in_source,
        .orphan_grace_ms = w->orphan_grace_ms,
        .has_api = p->providers->cluster->ops->status,
        .network_ready = health.network_ready,
        .network_message = arena_strdup(arena, health.network_message),
    };
    const bool containers_known = observe_containers(w, &observed, arena);
    const bool sandboxes_known = observe_sandboxes(w, &observed, arena);

    observe_halt(w, &observed);
    observed.listed = containers_known && sandboxes_known && !health.lists_are_stale &&
                      !pod_waits_for_source(worker_pod(w), &observed, loop_timer_running(&p->first_list));
    return observed;
}
