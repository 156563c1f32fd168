/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/stop_hold.h"

#include "base/minmax.h"
#include "decide/confirmation.h"
#include "decide/containers.h"

enum {
    QUIET_MS = 500,
    FOREIGN_RULES_MS = 1000, /* kube-proxy changes its rules at most once a second. */
    URGENT_GRACE_MS = 1000,  /* An eviction for a hard threshold has at most this much. */
};

static void hold_extend(struct stop_hold *hold, int64_t until_boot_ns)
{
    hold->until_boot_ns = max_i64(hold->until_boot_ns, until_boot_ns);
    hold->until_boot_ns = min_i64(hold->until_boot_ns, hold->limit_boot_ns);
}

static bool end_is_requested(const struct pod_record *r)
{
    return r->stop != STOP_NONE && r->stop != STOP_SANDBOX_LOST;
}

bool stop_hold_applies(const struct pod_record *r, const struct now *now)
{
    if (!pod_record_is_ready(r) || !end_is_requested(r))
        return false;
    if (!r->live.stop_is_own)
        return false; /* An earlier agent may have sent the signal. */
    if (now->boot_ns - r->live.ending_boot_ns >= STOP_HOLD_MAX_MS * NS_PER_MS)
        return false;
    if (r->stop == STOP_DELETED)
        return r->stop_grace_ms > 0;
    return r->stop_grace_ms > URGENT_GRACE_MS;
}

bool stop_hold_would_shorten_hook(const struct k8s_pod *pod, const struct pod_record *r, const struct now *now)
{
    const int64_t deadline_ns = r->live.stop_deadline_boot_ns;

    if (!deadline_ns || (deadline_ns - now->boot_ns) / NS_PER_MS >= r->stop_grace_ms + STOP_HOLD_MAX_MS)
        return false;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_lifecycle *lifecycle = containers_at(pod, i).spec->lifecycle;

        if (lifecycle && lifecycle->pre_stop)
            return true;
    }
    return false;
}

bool stop_hold_applies_to_lost_address(const struct pod_record *r, const struct pod_observed *observed)
{
    if (!pod_record_is_ready(r) || end_is_requested(r))
        return false;
    return observed->sandboxes_len > 0 && !observed->sandboxes[0].ready;
}

struct stop_hold stop_hold_begin(const struct pod_record *r, const struct now *now)
{
    return (struct stop_hold){
        .since_boot_ns = now->boot_ns,
        .until_boot_ns = now->boot_ns + QUIET_MS * NS_PER_MS,
        .limit_boot_ns = now->boot_ns + STOP_HOLD_MAX_MS * NS_PER_MS,
        .grace_ms = end_is_requested(r) ? r->stop_grace_ms : URGENT_GRACE_MS + 1,
    };
}

void stop_hold_record_rules(struct stop_hold *hold, enum service_rules rules, const struct now *now)
{
    if (hold->is_withdrawn)
        return;
    if (rules == SERVICE_RULES_UNKNOWN)
        hold_extend(hold, hold->since_boot_ns + (FOREIGN_RULES_MS + QUIET_MS) * NS_PER_MS);
    else
        hold_extend(hold, now->boot_ns + QUIET_MS * NS_PER_MS);
    hold->is_withdrawn = rules == SERVICE_RULES_LACK_POD;
}

void stop_hold_record_connections(struct stop_hold *hold, uint64_t connections, const struct now *now)
{
    /* The first count does not show when the last connection has arrived. */
    if (!hold->counted_boot_ns || connections != hold->connections)
        hold_extend(hold, now->boot_ns + QUIET_MS * NS_PER_MS);
    hold->counted_boot_ns = now->boot_ns;
    hold->connections = connections;
}

/* Returns for how long a hold waits for the cluster to learn of the pod's end. */
static int64_t report_wait_ms(const struct k8s_pod *pod, const struct pod_record *r, bool is_denied)
{
    if (!is_denied)
        return r->live.status_delivered ? 0 : STOP_HOLD_REPORT_MS;
    /* Any other pod must have stopped before the collector lets its replacement start. */
    return pod_tolerates_second_instance(pod) ? STOP_HOLD_DENIED_MS : 0;
}

void stop_hold_record_report(struct stop_hold *hold, const struct k8s_pod *pod, struct pod_record *r,
                             const struct pod_observed *observed, bool is_denied, const struct now *now)
{
    if (!observed->in_source || pod->metadata.deletion_timestamp.has)
        return; /* The cluster knows that the pod ends. */

    const int64_t wait_ms = report_wait_ms(pod, r, is_denied);
    r->live.awaits_collector = wait_ms == STOP_HOLD_DENIED_MS;
    if (now->boot_ns - hold->since_boot_ns >= wait_ms * NS_PER_MS)
        return;
    hold->limit_boot_ns = now->boot_ns + STOP_HOLD_MAX_MS * NS_PER_MS;
    if (is_denied) /* The collector deletes all of the node's pods at once, which delays the proxies. */
        hold_extend(hold, hold->limit_boot_ns);
    else
        hold_extend(hold, now->boot_ns + (FOREIGN_RULES_MS + QUIET_MS) * NS_PER_MS);
}

static bool has_used_half_of_deadline(const struct stop_hold *hold, const struct pod_record *r, const struct now *now)
{
    const int64_t deadline_ns = r->live.stop_deadline_boot_ns;

    if (r->live.awaits_collector)
        return false;
    return deadline_ns && now->boot_ns - hold->since_boot_ns >= deadline_ns - now->boot_ns;
}

/* The pod's end may have begun during the hold. */
static void postpone_grace_period(const struct stop_hold *hold, struct pod_record *r, const struct now *now)
{
    struct pod_live *live = &r->live;
    int64_t begin_ns = min_i64(live->ending_boot_ns + now->boot_ns - hold->since_boot_ns, now->boot_ns);

    if (live->stop_deadline_boot_ns && !live->awaits_collector)
        begin_ns = min_i64(begin_ns, live->stop_deadline_boot_ns - r->stop_grace_ms * NS_PER_MS);
    live->ending_boot_ns = max_i64(live->ending_boot_ns, begin_ns);
}

bool stop_hold_continues(const struct stop_hold *hold, struct pod_record *r, const struct now *now)
{
    if (end_is_requested(r) && r->stop_grace_ms < hold->grace_ms)
        return false; /* A second request has demanded a faster end, and counts from its own time. */
    /* Only a count shows that it has been quiet: the agent itself may have been held up. */
    const bool is_quiet = hold->counted_boot_ns >= hold->until_boot_ns;

    if (!is_quiet && now->boot_ns < hold->limit_boot_ns && !has_used_half_of_deadline(hold, r, now))
        return true;
    if (r->live.ending_boot_ns)
        postpone_grace_period(hold, r, now);
    return false;
}
