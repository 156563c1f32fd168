/* SPDX-License-Identifier: Apache-2.0 */
/* update.c - the changes of the record that come neither from an action nor from the runtime. */
#include "decide/update.h"

#include "base/str.h"
#include "decide_private.h"

bool record_probe_result(struct pod_record *r, const char *container, uint32_t attempt, enum probe_kind kind,
                         enum probe_verdict verdict)
{
    struct container_record *c = pod_record_container(r, container);
    if (!c || c->current->state != RT_CONTAINER_RUNNING || c->current->attempt != attempt ||
        c->health.probes[kind] == verdict)
        return false;
    c->health.probes[kind] = verdict;
    c->live.has_own_verdict = true;
    if (c->stop == RUN_STOP_NONE && container_failed_probe(c) != PROBE_KIND_NR)
        c->stop = RUN_STOP_PROBE;
    return true;
}

void record_admission(struct pod_record *r, const char *reason, const char *message)
{
    if (r->verdict != VERDICT_NONE)
        return;
    r->verdict = reason ? VERDICT_REJECTED : VERDICT_ADMITTED;
    r->may_have_volumes = r->may_have_directory = !reason; /* They are recorded before they are created. */
    r->live.on_disk = false;                               /* A record that was saved earlier lacks that. */
    r->end_is_tentative = str_eq(reason, reason_name(REASON_NODE_SHUTDOWN));
    record_string(&r->verdict_reason, reason);
    record_string(&r->verdict_message, message);
}

void record_nothing_created(struct pod_record *r)
{
    r->may_have_volumes = r->may_have_directory = false;
}

void record_directory_found(struct pod_record *r)
{
    r->may_have_volumes = r->may_have_directory = true;
}

void record_source_restored(struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.backoff_grew)
            restart_shorten(&r->containers[i]);
}

void record_user_namespace(struct pod_record *r, const struct rt_ids *users)
{
    r->users = *users;
    r->live.on_disk = false;
}

bool pod_record_needs_sync(const struct pod_record *r)
{
    if (r->stop != STOP_NONE)
        return false;
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.sync == RUN_SYNC_NEEDED && r->containers[i].current->state == RT_CONTAINER_CREATED)
            return true;
    return false;
}

static void advance_syncs(struct pod_record *r, enum run_sync from, enum run_sync to)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.sync == from)
            r->containers[i].live.sync = to;
}

void record_sync_start(struct pod_record *r)
{
    advance_syncs(r, RUN_SYNC_NEEDED, RUN_SYNC_IN_FLIGHT);
}

void record_save_result(struct pod_record *r, bool failed)
{
    advance_syncs(r, RUN_SYNC_IN_FLIGHT, failed ? RUN_SYNC_NEEDED : RUN_SYNC_DONE);
}

void record_unsupported(struct pod_record *r, const char *message)
{
    if (!str_eq(r->live.unsupported, message))
        r->live.reported_unsupported = false;
    record_string(&r->live.unsupported, message);
    r->live.replaced = false;
}

void record_replaced(struct pod_record *r, const char *message)
{
    record_unsupported(r, message);
    r->live.replaced = true;
}

void record_stop(struct pod_record *r, enum stop_reason why, int64_t grace_ms, const struct now *now)
{
    if (why == STOP_DELETED || why == STOP_REMOVED)
        r->end_is_tentative = false;
    if (r->stop == STOP_NONE || !r->live.ending_boot_ns)
        r->live.ending_boot_ns = now->boot_ns;
    if (r->stop == STOP_NONE) {
        r->live.stop_is_own = true;
        r->stop = why;
        r->stop_wall_ns = now->wall_ns;
        r->stop_grace_ms = grace_ms;
    }
    int64_t end_ms = (now->boot_ns - r->live.ending_boot_ns) / NS_PER_MS + grace_ms;
    if (end_ms < r->stop_grace_ms)
        r->stop_grace_ms = end_ms;
}

void record_stop_deadline(struct pod_record *r, int64_t left_ms, const struct now *now)
{
    r->live.stop_deadline_boot_ns = grace_period_end_ns(now->boot_ns, left_ms);
}

void record_eviction(struct pod_record *r, const char *reason, const char *message, int64_t grace_ms,
                     const struct now *now)
{
    if (r->stop == STOP_NONE) {
        r->end_is_tentative = str_eq(reason, reason_name(REASON_TERMINATED));
        record_string(&r->verdict_reason, reason);
        record_string(&r->verdict_message, message);
    }
    record_stop(r, STOP_EVICTED, grace_ms, now);
}

static void record_condition(struct pod_record *r, const struct k8s_pod_condition *reported)
{
    struct condition_record *c = pod_record_add_condition(r, reported->type);
    record_string(&c->status, reported->status);
    record_string(&c->reason, reported->reason);
    record_string(&c->message, reported->message);
    c->transition_wall_ns = reported->last_transition_time.unix_ns;
    c->observed_generation = reported->observed_generation;
}

void record_status(struct pod_record *r, const struct k8s_pod_status *status)
{
    for (size_t i = 0; i < r->conditions_len; i++) /* A condition that is dropped loses its history. */
        record_string(&r->conditions[i].status, NULL);
    r->live.has_own_status = true;
    r->phase = phase_from_name(status->phase);
    record_string(&r->reason, status->reason);
    record_string(&r->message, status->message);
    for (size_t i = 0; i < status->conditions.len; i++)
        if (condition_is_ours(status->conditions.items[i].type))
            record_condition(r, &status->conditions.items[i]);
}
