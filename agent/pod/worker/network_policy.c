/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/network_policy.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/network_pods.h"
#include "decide/update.h"
#include "pod/foreign_policies.h"
#include "pod/network_policy.h"
#include "worker/events.h"
#include "worker/observe.h"

void worker_report_network(const struct pod_worker *w)
{
    struct pod_network_policy *policy = w->pods->providers->network_policy;
    struct pod_foreign_policies *foreign = w->pods->providers->foreign_policies;

    if (foreign && w->has_ended)
        foreign->forget(foreign, w->record->uid);
    if (policy && !(w->object && worker_pod(w)->spec.host_network))
        policy->set_pod(policy, w->record->uid, w->desired ? w->desired : w->object, worker_newest_sandbox(w));
}

void worker_report_network_add_on(const struct pod_worker *w)
{
    struct pod_network_policy *policy = w->pods->providers->network_policy;

    /* A stored pod counts too, because other pods can start before a restarted agent has admitted it. */
    if (!policy || !w->object || !w->pods->settings->makes_network)
        return;
    if (network_pod_role(worker_pod(w)) != NETWORK_ROLE_ADD_ON)
        return;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const char *message = replaced_message(worker_pod(w), arena);

    if (w->record->live.replaced)
        record_unsupported(w->record, message);
    policy->set_add_on(policy, w->record->uid, message);
}

void worker_forget_network(const struct pod_worker *w)
{
    if (w->pods->is_stopped)
        return;
    struct pod_network_policy *policy = w->pods->providers->network_policy;
    struct pod_foreign_policies *foreign = w->pods->providers->foreign_policies;

    if (policy)
        policy->set_pod(policy, w->record->uid, NULL, NULL);
    if (foreign)
        foreign->forget(foreign, w->record->uid);
}

static bool has_started_in(const struct rt_container *run, const char *sandbox_id)
{
    return run->started_wall_ns && str_eq(run->sandbox_id, sandbox_id);
}

static bool has_had_process(const struct pod_record *r, const char *sandbox_id)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct container_record *c = &r->containers[i];

        if (has_started_in(c->current, sandbox_id) || has_started_in(c->previous, sandbox_id))
            return true;
    }
    return false;
}

/* Later containers do not wait, so that they can restart while the policies cannot be read. */
static bool is_before_first_start(const struct pod_record *r, const char *sandbox_id)
{
    if (has_had_process(r, sandbox_id))
        return false;
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].current->state == RT_CONTAINER_CREATED)
            return true;
    return false;
}

static int64_t policy_arrival_boot_ns(const struct pod_worker *w)
{
    return pod_is_static(worker_pod(w)) ? 0 : w->admission.arrival_boot_ns;
}

static struct foreign_check check_foreign_policies(const struct pod_worker *w)
{
    struct pod_foreign_policies *foreign = w->pods->providers->foreign_policies;

    if (!foreign || !w->object || worker_pod(w)->spec.host_network)
        return (struct foreign_check){ .verdict = FOREIGN_CLEAR };
    return foreign->check(foreign, w->desired ? w->desired : w->object, policy_arrival_boot_ns(w));
}

/* A container counts as created until its postStart hook has ended. */
static bool may_have_process(const struct pod_record *r, const char *sandbox_id)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight == ACT_CONTAINER_START)
            return true;
    return has_had_process(r, sandbox_id);
}

bool worker_revokes_sandbox(struct pod_worker *w, const struct rt_sandbox *sandbox)
{
    if (sandbox->state != RT_SANDBOX_READY)
        return false;
    const struct foreign_check check = check_foreign_policies(w);

    if (check.verdict == FOREIGN_CLEAR)
        w->warnings.foreign_policy_stops = w->warnings.foreign_policy_waits = 0;
    if (check.verdict != FOREIGN_SELECTED || !may_have_process(w->record, sandbox->id))
        return false;
    if (worker_warning_is_new(&w->warnings.foreign_policy_stops, check.message))
        worker_event(w, REASON_FOREIGN_POLICY_STOPS, check.message);
    return true;
}

static bool awaits_foreign_policies(struct pod_worker *w)
{
    const struct foreign_check check = check_foreign_policies(w);

    if (worker_warning_is_new(&w->warnings.foreign_policy_waits, check.message))
        worker_event(w, REASON_FOREIGN_POLICY_WAITS, check.message);
    return check.verdict != FOREIGN_CLEAR;
}

bool worker_awaits_network_policy(struct pod_worker *w, const struct pod_observed *observed)
{
    struct pod_network_policy *policy = w->pods->providers->network_policy;
    const char *warning = NULL;

    if (!w->object || !observed->sandboxes_len || !is_before_first_start(w->record, observed->sandboxes[0].id))
        return false;
    if (awaits_foreign_policies(w))
        return true;
    if (!policy || policy->may_start(policy, w->record->uid, policy_arrival_boot_ns(w), &warning))
        return false;
    if (worker_warning_is_new(&w->warnings.network_policy, warning))
        worker_event(w, REASON_NETWORK_POLICY_FAILED, warning);
    return true;
}

/* A static pod does not wait, because it must be able to start the API server. */
static bool other_nodes_need_address(struct pod_worker *w, const struct observed_sandbox *sandbox)
{
    struct pod_network_policy *policy = w->pods->providers->network_policy;

    if (pod_is_static(worker_pod(w)) || has_had_process(w->record, sandbox->id))
        return false;
    return policy->is_selected_as_client(policy, w->record->uid);
}

bool worker_awaits_address(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    struct worker_address *address = &w->address;

    if (!w->pods->providers->network_policy || !w->object || !observed->sandboxes_len)
        return false;
    const struct observed_sandbox *sandbox = &observed->sandboxes[0];
    if (!sandbox->ready || !sandbox->ips_len)
        return false;

    if (!address->has_sandbox || address->sandbox_attempt != sandbox->attempt) {
        *address = (struct worker_address){ .has_sandbox = true, .sandbox_attempt = sandbox->attempt };
        if (other_nodes_need_address(w, sandbox))
            address->wait = address_wait_begin(now->boot_ns);
    }

    if (str_eq(worker_pod(w)->status.pod_ip, sandbox->ips[0]))
        address_wait_record_published(&address->wait, now->boot_ns);
    else if (w->status.retry.delay_ms)
        address->wait.until_boot_ns = 0; /* The API server is unreachable, or rejects the status. */

    w->status.address_is_awaited = now->boot_ns < address->wait.until_boot_ns;
    return w->status.address_is_awaited;
}
