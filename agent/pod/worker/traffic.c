/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/traffic.h"

#include "base/clock.h"
#include "decide/health.h"
#include "pod/network_policy.h"
#include "pod/traffic.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/task.h"

enum { HOLD_SAMPLE_MS = 50 };

static void start_sample(struct pod_worker *w, const char *sandbox_id, bool counts_unsent, pod_sample_fn done)
{
    struct pod_sockets *sockets = w->pods->providers->sockets;
    struct pod_task *task = pod_task_new(w, sizeof(*task), NULL);

    w->traffic.is_sampling = true;
    sockets->sample(sockets, sandbox_id, counts_unsent, done, task);
}

/* Returns the sample's pod, or NULL if that is gone. */
static struct pod_worker *end_sample(struct pod_task *task)
{
    struct pod_worker *w = task->worker;

    pod_task_free(task);
    if (!w)
        return NULL;
    w->traffic.is_sampling = false;
    worker_dirty(w);
    return w;
}

/* ---- While the pod runs ---- */

bool worker_is_unreachable(struct pod_worker *w)
{
    struct pod_services *services = w->pods->providers->services;

    if (!w->pods->settings->private_bridge_reason || !services || !w->object)
        return false;
    if (worker_pod(w)->spec.host_network || w->record->live.replaced)
        return false;
    if (!services->are_known(services))
        return !pod_record_is_ready(w->record); /* A restart of the agent changes nothing. */

    const bool is_selected = services->select_pod(services, worker_pod(w));
    const char *warning = is_selected ? reason_name(REASON_UNREACHABLE) : NULL;
    if (worker_warning_is_new(&w->warnings.unreachable, warning))
        worker_event(w, REASON_UNREACHABLE, NULL);
    return is_selected;
}

/* ---- Before the signal ---- */

static enum service_rules rules_for_pod(const struct pod_worker *w)
{
    struct pod_services *services = w->pods->providers->services;
    const char *address = pod_address(worker_pod(w), w->record, &w->pods->settings->policy);

    return services->rules_for(services, w->record->namespace_, address);
}

static bool stop_needs_hold(const struct pod_worker *w, const struct now *now)
{
    struct pod_services *services = w->pods->providers->services;

    if (!services || !w->object || !stop_hold_applies(w->record, now))
        return false;
    /* A virtual node's hold also waits for the cluster to learn of the end, which no hook does. */
    if (!w->pods->settings->policy.is_virtual_node && stop_hold_would_shorten_hook(worker_pod(w), w->record, now))
        return false;
    return services->select_pod(services, worker_pod(w));
}

static void on_hold_sample(void *user, const struct socket_sample *sample)
{
    struct pod_worker *w = end_sample(user);
    const struct now now = clock_now();

    if (w)
        stop_hold_record_connections(&w->traffic.hold, sample ? sample->connections : 0, &now);
}

static void hold_stop(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    struct worker_traffic *t = &w->traffic;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);

    stop_hold_record_rules(&t->hold, rules_for_pod(w), now);
    if (w->pods->settings->policy.is_virtual_node)
        stop_hold_record_report(&t->hold, worker_pod(w), w->record, observed, w->status_is_denied, now);
    t->is_holding = stop_hold_continues(&t->hold, w->record, now);
    if (!t->is_holding || now->boot_ns < t->wake_boot_ns)
        return;

    t->wake_boot_ns = now->boot_ns + HOLD_SAMPLE_MS * NS_PER_MS;
    if (sandbox && !t->is_sampling)
        start_sample(w, sandbox->id, false, on_hold_sample);
}

static void begin_hold(struct pod_worker *w, const struct now *now)
{
    w->traffic.hold = stop_hold_begin(w->record, now);
    w->traffic.is_holding = true;
}

static bool lost_address_needs_hold(const struct pod_worker *w, const struct pod_observed *observed)
{
    struct pod_services *services = w->pods->providers->services;

    if (!w->pods->settings->policy.is_virtual_node || !services || !w->object)
        return false;
    if (!stop_hold_applies_to_lost_address(w->record, observed))
        return false;
    if (observed->sandboxes[0].attempt < w->traffic.next_attempt)
        return false;
    return services->select_pod(services, worker_pod(w));
}

void worker_follow_stop_hold(struct pod_worker *w, struct pod_observed *observed, const struct now *now)
{
    struct worker_traffic *t = &w->traffic;
    const bool ends = w->record->stop != STOP_NONE;

    if (lost_address_needs_hold(w, observed)) {
        t->next_attempt = observed->sandboxes[0].attempt + 1;
        begin_hold(w, now);
    }
    if (!t->has_seen_stop && !t->is_holding && stop_needs_hold(w, now))
        begin_hold(w, now);
    t->has_seen_stop = ends;
    if (t->is_holding)
        hold_stop(w, observed, now);

    observed->dependencies.holds_stop = t->is_holding;
    observed->dependencies.leaves_services = ends && t->hold.since_boot_ns != 0;
}

/* ---- After the exit ---- */

static void on_drain_sample(void *user, const struct socket_sample *sample)
{
    struct pod_worker *w = end_sample(user);
    const struct now now = clock_now();

    if (w)
        drain_record_sample(&w->traffic.drain, sample, &now);
}

static bool has_started_container(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].current->started_wall_ns || r->containers[i].previous->started_wall_ns)
            return true;
    return false;
}

static bool host_port_is_wanted(const struct pod_worker *w)
{
    const struct pod_worker *other;

    if (!w->object || !pods_share_host_port(worker_pod(w), worker_pod(w)))
        return false;
    for (size_t i = 0; (other = worker_next_active(w->pods, &i));) {
        if (!other->is_wanted || !other->object || worker_newest_sandbox(other))
            continue;
        if (pods_share_host_port(worker_pod(w), worker_pod(other)))
            return true;
    }
    return false;
}

static bool network_is_tied_to_object(const struct pod_worker *w)
{
    struct pod_network_policy *policy = w->pods->providers->network_policy;

    if (!w->pods->settings->makes_network)
        return true;
    return policy && policy->is_selected_as_client(policy, w->record->uid);
}

void worker_follow_drain(struct pod_worker *w, struct pod_dependencies *dependencies, const struct now *now)
{
    struct worker_traffic *t = &w->traffic;

    if (t->has_drained || !w->pods->providers->sockets || !has_started_container(w->record))
        return;
    const bool port_is_wanted = t->drain.has_sample && host_port_is_wanted(w); /* It lists other sandboxes. */
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    if (!sandbox || sandbox->state != RT_SANDBOX_READY || !sandbox->own_network)
        return;

    if (!t->drain.since_boot_ns)
        t->drain = drain_begin(now);
    const struct drain_conditions conditions = {
        .is_opaque = !sandbox->shows_sockets,
        .is_tied = network_is_tied_to_object(w),
        .in_source = w->in_source,
        .host_port_is_wanted = port_is_wanted,
    };
    dependencies->drain = drain_state_of(&t->drain, worker_pod(w), w->record, &conditions, now);
    t->has_drained = dependencies->drain == DRAIN_NONE;
    if (t->has_drained || t->is_sampling)
        return;

    t->wake_boot_ns = t->drain.sample_boot_ns;
    if (now->boot_ns >= t->drain.sample_boot_ns)
        start_sample(w, sandbox->id, sandbox->shows_sockets, on_drain_sample);
}
