/* SPDX-License-Identifier: Apache-2.0 */
/*
 * news.c - decides how long a changed status may wait before it is sent.
 *
 * News is what somebody waits for: a phase, a condition that traffic or a rollout follows, what a container does. The
 * rest (an address before anything listens on it, an id, a word about the sandbox) is as good a moment later, together
 * with what comes next.
 */
#include "base/str.h"
#include "decide/containers.h"
#include "decide_private.h"

enum { MOMENT_MS = 200 };

static const char *ready_status(const struct k8s_pod_status *s)
{
    const struct k8s_pod_condition *ready = condition_find(s, "Ready");
    return ready ? ready->status : NULL;
}

static const char *waiting_reason(const struct k8s_container_status *c)
{
    return c->state.waiting ? c->state.waiting->reason : NULL;
}

static bool does_another_thing(const struct k8s_container_status *a, const struct k8s_container_status *b)
{
    return !str_eq(a->name, b->name) || a->ready != b->ready || a->restart_count != b->restart_count ||
           !a->state.running != !b->state.running || !a->state.terminated != !b->state.terminated ||
           !str_eq(waiting_reason(a), waiting_reason(b));
}

static bool lists_differ(const struct k8s_container_status *a, size_t a_len, const struct k8s_container_status *b,
                         size_t b_len)
{
    if (a_len != b_len)
        return true;
    for (size_t i = 0; i < a_len; i++)
        if (does_another_thing(&a[i], &b[i]))
            return true;
    return false;
}

#define LISTS_DIFFER(member) lists_differ(a->member.items, a->member.len, b->member.items, b->member.len)

/* The first status of a pod says that its containers are being made, which its binding has said. */
static bool only_begins(const struct k8s_pod_status *a, const struct k8s_pod_status *b)
{
    if (a->container_statuses.len || a->init_container_statuses.len || !str_eq(b->phase, "Pending"))
        return false;
    for (size_t i = 0; i < b->container_statuses.len; i++)
        if (!str_eq(waiting_reason(&b->container_statuses.items[i]), "ContainerCreating"))
            return false;
    return b->init_container_statuses.len == 0;
}

static bool is_initializing_well(const struct k8s_container_status *c)
{
    if (c->restart_count > 0)
        return false;
    if (c->state.terminated)
        return c->state.terminated->exit_code == 0;
    return c->state.running || str_eq(waiting_reason(c), "PodInitializing");
}

/* Init containers often take milliseconds. A status for each step would use up the pod's burst of writes, and Ready
 * would then wait for the rate limit. */
static bool only_initializes(const struct k8s_pod_status *a, const struct k8s_pod_status *b)
{
    if (!b->init_container_statuses.len || b->ephemeral_container_statuses.len)
        return false;
    if (!str_eq(a->phase, "Pending") || !str_eq(b->phase, "Pending") || !str_eq(a->reason, b->reason))
        return false;
    for (size_t i = 0; i < b->init_container_statuses.len; i++)
        if (!is_initializing_well(&b->init_container_statuses.items[i]))
            return false;
    for (size_t i = 0; i < b->container_statuses.len; i++)
        if (!str_eq(waiting_reason(&b->container_statuses.items[i]), "PodInitializing"))
            return false;
    return true;
}

static bool is_news(const struct k8s_pod_status *a, const struct k8s_pod_status *b)
{
    return !str_eq(a->phase, b->phase) || !str_eq(a->reason, b->reason) || !str_eq(ready_status(a), ready_status(b)) ||
           LISTS_DIFFER(init_container_statuses) || LISTS_DIFFER(container_statuses) ||
           LISTS_DIFFER(ephemeral_container_statuses);
}

/* The sandbox of a finished pod stops within milliseconds. As with the kubelet, one status then reports both. */
static bool awaits_sandbox_stop(const struct k8s_pod_status *s)
{
    const struct k8s_pod_condition *sandbox = condition_find(s, "PodReadyToStartContainers");

    return phase_is_terminal(phase_from_name(s->phase)) && sandbox && str_eq(sandbox->status, "True");
}

/* In a burst a start takes longer than a moment, and a first status for each pod would slow it further. */
int64_t pod_status_may_wait_ms(const struct pod_record *r, const struct k8s_pod_status *a,
                               const struct k8s_pod_status *b)
{
    if (only_initializes(a, b))
        return MOMENT_MS;
    if (!only_begins(a, b))
        return is_news(a, b) && !awaits_sandbox_stop(b) ? 0 : MOMENT_MS;
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight == ACT_IMAGE_PULL)
            return MOMENT_MS;
    return STATUS_MAKING_MS;
}

/* "kubectl run -i" prints the log of a pod that it sees running, and again if the container has exited before it could
 * attach. A kubelet is too slow to show such a short run. */
int64_t pod_status_attach_wait_boot_ns(const struct k8s_pod *pod, const struct pod_record *r)
{
    if (pod->spec.containers.len != 1 || !pod->spec.containers.items[0].stdin_once)
        return 0;
    if (pod_restart_policy(pod) == RESTART_ALWAYS)
        return 0; /* Its phase never ends kubectl's wait. */
    const struct container_record *c = pod_record_container(r, pod->spec.containers.items[0].name);

    if (!c || c->current->state != RT_CONTAINER_RUNNING)
        return 0;
    return c->live.started.boot_ns + MOMENT_MS * NS_PER_MS;
}

static bool any_is_running(const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (items[i].state.running)
            return true;
    return false;
}

/* A deletion changes the observed generation, the containers' states, the phase, and then the sandbox's condition.
 * Each write comes back as a whole pod in the watch, so the first three wait for the last. */
int64_t pod_status_deleted_may_wait_ms(const struct k8s_pod_status *a, const struct k8s_pod_status *b)
{
    const bool running = any_is_running(b->container_statuses.items, b->container_statuses.len) ||
                         any_is_running(b->init_container_statuses.items, b->init_container_statuses.len);

    if (phase_is_terminal(phase_from_name(b->phase)))
        return awaits_sandbox_stop(b) ? MOMENT_MS : 0;
    return running && is_news(a, b) ? 0 : STATUS_MAKING_MS;
}
