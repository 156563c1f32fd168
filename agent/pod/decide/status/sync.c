/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/status_sync.h"

#include <errno.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "decide/backoff.h"
#include "decide/status.h"

static void snapshot_clear(struct status_snapshot *snapshot)
{
    arena_unref(snapshot->arena);
    *snapshot = (struct status_snapshot){ .arena = NULL };
}

static void clear_snapshots(struct status_sync *s)
{
    snapshot_clear(&s->latest);
    snapshot_clear(&s->sent);
    snapshot_clear(&s->accepted);
}

void status_sync_done(struct status_sync *s)
{
    clear_snapshots(s);
    retry_clear(&s->retry);
}

static bool latest_is_accepted(const struct status_sync *s)
{
    return s->accepted.status && s->accepted.status == s->latest.status;
}

static bool has_pending_status(const struct status_sync *s)
{
    return s->latest.status && !latest_is_accepted(s);
}

static bool nothing_is_pending(const struct status_sync *s)
{
    return latest_is_accepted(s) && !s->in_flight;
}

static bool server_has_revision(const struct status_sync *s, const struct status_snapshot *snapshot)
{
    return s->accepted.status && s->accepted.revision == snapshot->revision;
}

static const struct k8s_pod_status *status_of_server(const struct status_sync *s, const struct k8s_pod *pod)
{
    return s->accepted.status ? s->accepted.status : &pod->status;
}

/* ---- Inputs ---- */

bool status_sync_check_final(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r,
                             const struct pod_observed *observed)
{
    s->is_final = (!s->latest.status || nothing_is_pending(s)) && pod_status_is_final(pod, r, observed);
    if (s->is_final) {
        clear_snapshots(s);
        r->live.status_delivered = true;
    }
    return s->is_final;
}

int status_sync_set(struct status_sync *s, struct pod_record *r, const struct k8s_pod_status *status,
                    const struct now *now, struct arena *scratch)
{
    if (s->latest.status && json_equal(&k8s_pod_status_type, status, s->latest.status))
        return 0;
    /* The computed status borrows from the object, which may be freed before the request ends. */
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const uint64_t hash = pod_status_own_hash(status, scratch);
    void *copy;

    if (json_copy(&k8s_pod_status_type, status, 0, arena, &copy) < 0)
        return -E2BIG;
    if (!has_pending_status(s))
        s->pending_since_boot_ns = now->boot_ns;
    if (s->hash != hash) {
        s->hash = hash;
        s->revision++;
        s->was_observed = s->is_shown = s->was_resent = false;
    }
    snapshot_clear(&s->latest);
    s->latest = (struct status_snapshot){ .arena = TAKE_PTR(arena), .status = copy, .revision = s->revision };
    r->live.status_delivered = false;
    return 1;
}

/* An overwritten status is sent again, as a difference to the object. */
static void resend_status(struct status_sync *s, struct pod_record *r)
{
    snapshot_clear(&s->accepted);
    r->live.status_delivered = s->was_observed = s->is_shown = false;
}

static void check_overwritten(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r)
{
    if (s->was_observed && nothing_is_pending(s) && !pod_status_agrees(s->latest.status, &pod->status))
        resend_status(s, r);
}

bool status_sync_observe(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r)
{
    if (!s->latest.status)
        return false;
    check_overwritten(s, pod, r);
    if (!s->was_observed)
        s->was_observed = pod_status_agrees(s->latest.status, &pod->status);
    s->is_shown = pod_status_is_shown(s->latest.status, &pod->status);
    if (s->is_shown)
        s->was_resent = false;
    return s->is_shown;
}

/* Each revision is sent again only once, because a server may also drop a field for good. */
bool status_sync_is_unverified(const struct status_sync *s)
{
    return s->accepted.status && !s->is_shown && !s->was_resent;
}

/* Another client has overwritten a field, or the watch has missed the version. */
bool status_sync_verify(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r)
{
    if (!nothing_is_pending(s))
        return false;
    if (status_sync_observe(s, pod, r))
        return true;
    /* A server that keeps only a detail different sends no event, and the phase and conditions must stay watched. */
    const bool agrees = pod_status_agrees(s->latest.status, &pod->status);

    resend_status(s, r);
    s->was_observed = agrees;
    s->was_resent = true;
    return true;
}

/* ---- Sending ---- */

static int64_t status_hold_ms(const struct status_sync *s, const struct k8s_pod *pod, const struct pod_record *r)
{
    const struct k8s_pod_status *before = status_of_server(s, pod);
    const struct k8s_pod_status *after = s->latest.status;

    if (pod->metadata.deletion_timestamp.has)
        return pod_status_deleted_may_wait_ms(before, after);
    if (s->address_is_awaited && !str_eq(before->pod_ip, after->pod_ip))
        return 0;
    return pod_status_may_wait_ms(r, before, after);
}

/* A status that no client waits for is held back briefly, so that it is combined with the next one. Every request also
 * waits for the writer's rate limit. */
static int64_t held_until(const struct status_sync *s, const struct k8s_pod *pod, const struct pod_record *r)
{
    const struct status_snapshot *next = s->sent.status ? &s->sent : &s->latest;

    if (!has_pending_status(s) || server_has_revision(s, next))
        return 0;
    const int64_t rate_limit_ns = k8s_writer_due_ms(&s->writer, next->revision, 0) * NS_PER_MS;
    const int64_t hold_ms = status_hold_ms(s, pod, r);
    const int64_t hold_ns = hold_ms ? s->pending_since_boot_ns + hold_ms * NS_PER_MS : 0;

    return max_i64(max_i64(rate_limit_ns, hold_ns), pod_status_attach_wait_boot_ns(pod, r));
}

int64_t status_sync_due(const struct status_sync *s, const struct k8s_pod *pod, const struct pod_record *r,
                        const struct now *now)
{
    const bool replaces_rejected = s->rejected_revision && s->rejected_revision != s->revision;

    return replaces_rejected || backoff_due(&s->retry, now) ? held_until(s, pod, r) : s->retry.not_before_boot_ns;
}

static bool shows_an_exit(const struct k8s_pod_status *status)
{
    for (size_t i = 0; i < status->init_container_statuses.len; i++)
        if (status->init_container_statuses.items[i].state.terminated)
            return true;
    for (size_t i = 0; i < status->container_statuses.len; i++)
        if (status->container_statuses.items[i].state.terminated)
            return true;
    return phase_is_terminal(phase_from_name(status->phase));
}

bool status_sync_awaits_save(const struct status_sync *s)
{
    return has_pending_status(s) && shows_an_exit(s->latest.status);
}

/* An exit is saved before it is reported, so that a restarted agent does not run a finished container again. A disk
 * that cannot be written does not hold the status back. */
const struct k8s_pod_status *status_sync_next(struct status_sync *s, const struct k8s_pod *pod,
                                              const struct pod_record *r, const struct now *now)
{
    if (!has_pending_status(s) || s->in_flight || status_sync_due(s, pod, r, now) > now->boot_ns)
        return NULL;
    if (!r->live.saved && !r->live.save_failures && status_sync_awaits_save(s))
        return NULL;
    if (!s->sent.status) {
        s->sent = s->latest;
        (void)arena_ref(s->sent.arena);
    }
    return s->sent.status;
}

bool status_sync_begin(struct status_sync *s, const struct k8s_pod *pod, const struct now *now, struct arena *arena,
                       struct status_patch *ret)
{
    ret->before = pod_status_ours(status_of_server(s, pod), arena);
    ret->after = pod_status_ours(s->sent.status, arena);
    if (server_has_revision(s, &s->sent) || json_equal(&k8s_pod_status_type, ret->before, ret->after))
        return false;
    s->in_flight = true;
    k8s_writer_sent(&s->writer, s->sent.revision, 0, now->boot_ns / NS_PER_MS);
    return true;
}

void status_sync_accept(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r)
{
    snapshot_clear(&s->accepted);
    s->accepted = TAKE(s->sent, ((struct status_snapshot){ .arena = NULL }));
    r->live.status_delivered = latest_is_accepted(s);
    check_overwritten(s, pod, r);
}

bool status_sync_end(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r, int result,
                     const struct pod_policy *policy, const struct now *now)
{
    const int64_t latest_retry_ns = now->boot_ns + K8S_WRITER_REPEAT_INTERVAL_MS * NS_PER_MS;

    s->in_flight = false;
    s->rejected_revision = result == -EINVAL ? s->sent.revision : 0;
    if (result == 0 || result == -ENOENT) { /* A deleted object needs no status. */
        retry_clear(&s->retry);
        status_sync_accept(s, pod, r);
        return true;
    }
    k8s_writer_forget(&s->writer);
    backoff_fail(&s->retry, BACKOFF_STEP, policy, now, NULL, NULL);
    /* An outage of the API server must not delay a status for longer than a kubelet's next attempt would. */
    if (result != -EINVAL && result != -EPERM && s->retry.not_before_boot_ns > latest_retry_ns)
        s->retry.not_before_boot_ns = latest_retry_ns;
    if (result == -EINVAL) /* Only a rejection proves that the server has not stored the status. */
        snapshot_clear(&s->sent);
    return false;
}
