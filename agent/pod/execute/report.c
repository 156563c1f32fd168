/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reporting to the cluster, and saving the record. Neither holds up a start: at most one report and one save of a pod
 * are under way, and what changes meanwhile goes out as one with the next. Reports keep their order, so that phases
 * do.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/str.h"
#include "decide/backoff.h"
#include "record/codec.h"
#include "worker.h"

enum { HOLD_MS = 200, DOUBT_MS = 5000 };

void report_done(struct report *r)
{
    arena_unref(r->arena);
    *r = (struct report){ .arena = NULL };
}

void report_events(struct pod_worker *w, const struct pod_events *events)
{
    struct pod_cluster *cluster = w->all->ports->cluster;
    const struct k8s_pod *pod = worker_pod(w);
    for (size_t i = 0; pod && i < events->len; i++)
        cluster->ops->event(cluster, pod, &events->items[i]);
}

void report_annotated(struct pod_worker *w, enum word word, const char *message, const struct json_map *annotations)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct pod_events events = { .arena = arena };
    pod_events_add(&events, NULL, NULL, word, message);
    if (events.len)
        events.items[0].annotations = annotations;
    report_events(w, &events);
    pod_events_done(&events);
}

void report_warning(struct pod_worker *w, enum word word, const char *message)
{
    report_annotated(w, word, message, NULL);
}

void report_warnings(struct pod_worker *w, enum word word, const char *lines)
{
    AUTO(strv_free) char **each = strv_split(str_or(lines, ""), '\n');
    for (size_t i = 0; each[i]; i++)
        if (each[i][0])
            report_warning(w, word, each[i]);
}

/* ---- status ----
 *
 * status is what was computed last, sent what is on its way, server what the server has. An answer may be lost: then
 * nobody knows which of the two the server has, until it has taken sent.
 *
 * A status also follows the object: it has the conditions of others, and later transition times. Such a change keeps
 * the revision, and is not sent. Otherwise a webhook that changes each write would cause the next one.
 */

static bool is_delivered(const struct pod_worker *w)
{
    return w->server.status && w->server.status == w->status.status;
}

/* Once the object has shown the status, a disagreement means that somebody has overwritten it. The status is then sent
 * again, as a difference to the object. */
static void check_overwritten(struct pod_worker *w)
{
    if (w->status_shown && w->object && is_delivered(w) && !w->status_in_flight &&
        !pod_status_agrees(w->status.status, &worker_pod(w)->status)) {
        report_done(&w->server);
        w->record->live.status_delivered = w->status_shown = false;
    }
}

static void status_taken(struct pod_worker *w)
{
    report_done(&w->server);
    w->server = TAKE(w->sent, ((struct report){ .arena = NULL }));
    w->record->live.status_delivered = is_delivered(w);
    check_overwritten(w);
    worker_dirty(w);
}

/* An outage of the API server must not delay a status for longer than a kubelet's next attempt would. */
static void status_retry_later(struct pod_worker *w, int error, const struct now *now)
{
    const int64_t latest_ns = now->boot_ns + K8S_WRITER_REPEAT_INTERVAL_MS * NS_PER_MS;

    backoff_fail(&w->status_retry, BACKOFF_STEP, &w->all->settings->policy, now, NULL, NULL);
    if (error != -EINVAL && error != -EPERM && w->status_retry.not_before_boot_ns > latest_ns)
        w->status_retry.not_before_boot_ns = latest_ns;
}

static void on_reported(void *user, const struct err *err)
{
    struct pod_call *call = user;
    struct pod_worker *w = call->worker;
    if (w) {
        struct now now = clock_now();
        w->status_in_flight = false;
        if (!err || err->code == -ENOENT) { /* its object has gone: there is nobody to report to */
            retry_clear(&w->status_retry);
            status_taken(w);
            if (!err && !w->status_shown && !w->status_doubted && worker_cluster(w) == w->all->ports->cluster)
                loop_timer_start(&w->doubt, DOUBT_MS);
        } else {
            k8s_writer_forget(&w->status_writer);
            log_warn("pod", "cannot report the pod status, retrying", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                     w->record->name, LOG_QUOTE(err->msg));
            status_retry_later(w, err->code, &now);
            if (err->code == -EINVAL) /* refused; else the server may have taken it, or may not: it is sent again */
                report_done(&w->sent);
            worker_dirty(w);
        }
    }
    call_free(call);
}

/* What it took last from us, else what the object says. */
static const struct k8s_pod_status *server_status(const struct pod_worker *w)
{
    return w->server.status ? w->server.status : &worker_pod(w)->status;
}

void report_check(struct pod_worker *w)
{
    if (!w->status.status || !w->object)
        return;
    check_overwritten(w);
    if (pod_status_agrees(w->status.status, &worker_pod(w)->status)) {
        w->status_shown = true;
        w->status_doubted = false;
        loop_timer_stop(&w->doubt);
    }
}

/* The object has never shown the status: somebody has written over a part that our patch did not touch, or the watch
 * has missed the moment. Once for each revision, because a server may also drop a field for good. */
void report_on_doubt(struct loop_timer *t)
{
    struct pod_worker *w = container_of(t, struct pod_worker, doubt);

    if (!is_delivered(w) || w->status_in_flight)
        return;
    w->status_shown = w->status_doubted = true;
    report_check(w);
    worker_dirty(w);
}

static const struct metric_bound start_bounds[] = {
    LE(0.5),  LE(1),
    LE(2),    LE(3),
    LE(4),    LE(5),
    LE(6),    LE(8),
    LE(10),   LE(20),
    LE(30),   LE(45),
    LE(60),   LE(120),
    LE(180),  LE(240),
    LE(300),  LE(360),
    LE(480),  LE(600),
    LE(900),  LE(1200),
    LE(1800), LE(2700),
    LE(3600), { .text = NULL },
};
struct metric pods_start_seconds = METRIC_HISTOGRAM("", start_bounds),
              pods_work_seconds = METRIC_HISTOGRAM("operation_type", metric_seconds);

/* A final status is neither computed nor stored a second time, unless a report is still to be sent. */
static bool take_final_status(struct pod_worker *w, const struct pod_observed *seen)
{
    w->status_in_object = (!w->status.status || (is_delivered(w) && !w->status_in_flight)) &&
                          pod_status_is_final(worker_pod(w), w->record, seen);
    if (!w->status_in_object)
        return false;
    report_done(&w->status);
    report_done(&w->sent);
    report_done(&w->server);
    loop_timer_stop(&w->doubt);
    /* The plan of this pass did not know it yet, and the deletion of the object waits for it. */
    if (!TAKE(w->record->live.status_delivered, true) && worker_pod(w)->metadata.deletion_timestamp.has)
        worker_dirty(w);
    return true;
}

/* Before its source has spoken, an object from the disk may be older than what was reported already. */
bool report_compute(struct pod_worker *w, const struct pod_observed *seen, const struct now *now)
{
    const struct pod_policy *policy = &w->all->settings->policy;
    if (!w->object || !w->in_source || w->record->verdict == VERDICT_NONE || !seen->listed ||
        pod_status_stands_until(worker_pod(w), w->record, policy, now) > now->boot_ns || take_final_status(w, seen))
        return false;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const struct k8s_pod_status *status = pod_status(worker_pod(w), w->record, seen, policy, now, arena);
    if (status && w->status.status && json_equal(&k8s_pod_status_type, status, w->status.status))
        return false;
    /* A copy: what was computed borrows from the object, which may go before the report does. */
    struct report fresh = { .arena = arena_new(LIMIT_K8S_OBJECT_BYTES) };
    void *copy;
    if (!status || json_copy(&k8s_pod_status_type, status, 0, fresh.arena, &copy) < 0) {
        log_error("pod", "status is too large", "pod=%s/%s", w->record->namespace_, w->record->name);
        report_done(&fresh);
        return false;
    }
    fresh.status = copy;
    bool was_over = phase_is_terminal(w->record->phase);
    bool ran = w->record->phase == PHASE_RUNNING || phase_from_name(worker_pod(w)->status.phase) == PHASE_RUNNING;
    note_status(w->record, status);
    if (!ran && w->record->phase == PHASE_RUNNING && w->came_boot_ns) {
        metric_observe(&pods_start_seconds, (double)(now->boot_ns - w->came_boot_ns) / NS_PER_S, "");
        metric_observe(&pods_work_seconds, (double)(now->boot_ns - w->came_boot_ns) / NS_PER_S, "create");
    }
    if (!was_over && phase_is_terminal(w->record->phase))
        pods_room(w->all);
    if (!was_over && str_eq(w->record->reason, word_reason(WORD_SANDBOX_LOST)))
        report_warning(w, WORD_SANDBOX_LOST, NULL);
    if (!w->status.status || is_delivered(w))
        w->status_since_boot_ns = now->boot_ns;
    report_done(&w->status);
    const uint64_t hash = pod_status_own_hash(status, arena);
    if (TAKE(w->status_hash, hash) != hash) {
        w->status_revision++;
        w->status_shown = w->status_doubted = false;
    }
    fresh.revision = w->status_revision;
    w->status = fresh;
    w->record->live.status_delivered = false;
    return true;
}

static bool shows_an_end(const struct k8s_pod_status *status)
{
    for (size_t i = 0; i < status->init_container_statuses.len; i++)
        if (status->init_container_statuses.items[i].state.terminated)
            return true;
    for (size_t i = 0; i < status->container_statuses.len; i++)
        if (status->container_statuses.items[i].state.terminated)
            return true;
    return phase_is_terminal(phase_from_name(status->phase));
}

static bool server_has_revision(const struct pod_worker *w, const struct report *report)
{
    return w->server.status && w->server.revision == report->revision;
}

/* A status that no client waits for is held back briefly, so that it is combined with the next one. Every request also
 * waits for the writer's turn. */
int64_t report_held_until(const struct pod_worker *w)
{
    const struct report *next = w->sent.status ? &w->sent : &w->status;
    if (!w->object || !w->status.status || is_delivered(w) || server_has_revision(w, next))
        return 0;
    const int64_t turn_ns = k8s_writer_due_ms(&w->status_writer, next->revision, 0) * NS_PER_MS;
    const int64_t wait_ms = worker_pod(w)->metadata.deletion_timestamp.has
                                ? pod_status_deleted_may_wait_ms(server_status(w), w->status.status)
                                : pod_status_may_wait_ms(w->record, server_status(w), w->status.status);
    const int64_t held_ns = wait_ms ? w->status_since_boot_ns + wait_ms * NS_PER_MS : 0;
    return turn_ns > held_ns ? turn_ns : held_ns;
}

/* An end is reported only when it is remembered, so that an agent that dies in between runs nothing again that has
 * ended for good; a disk that cannot be written does not keep it back. */
void report_send(struct pod_worker *w, const struct now *now)
{
    struct pod_cluster *cluster = worker_cluster(w);
    const struct pod_live *live = &w->record->live;
    if (!w->status.status || is_delivered(w) || w->status_in_flight || !backoff_due(&w->status_retry, now) ||
        report_held_until(w) > now->boot_ns || !(live->saved || live->saves_refused || !shows_an_end(w->status.status)))
        return;
    if (!w->sent.status) {
        w->sent = w->status;
        (void)arena_ref(w->sent.arena);
    }
    if (!cluster->ops->status) {
        if (cluster->ops->news)
            cluster->ops->news(cluster, worker_pod(w), w->sent.status);
        status_taken(w);
        return;
    }
    struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const struct k8s_pod_status *before = pod_status_ours(server_status(w), arena); /* the rest is not ours to change */
    const struct k8s_pod_status *after = pod_status_ours(w->sent.status, arena);
    if (server_has_revision(w, &w->sent) || json_equal(&k8s_pod_status_type, before, after)) {
        arena_unref(arena);
        status_taken(w);
        return;
    }
    struct pod_call *call = call_new(w, ACT_NONE, NULL);
    call->arena = arena;
    w->status_in_flight = true;
    k8s_writer_sent(&w->status_writer, w->sent.revision, 0, now->boot_ns / NS_PER_MS);
    cluster->ops->status(cluster, call->object, before, after, on_reported, call);
}

/* ---- the record ---- */

/* Once for each reason: it is tried every second. */
static void log_save(struct pod_worker *w, const struct err *err)
{
    const struct pod_record *r = w->record;
    if (err && !str_eq(w->save_error, err->msg)) {
        log_error("pod", "cannot save the pod record, retrying", "pod=%s/%s error=" LOG_Q, r->namespace_, r->name,
                  LOG_QUOTE(err->msg));
        if (!r->live.on_disk) /* so nothing else of it is made either */
            report_warning(w, WORD_DATA_FOLDERS, err->msg);
    } else if (!err && w->save_error) {
        log_info("pod", "saved the pod record after earlier failures", "pod=%s/%s", r->namespace_, r->name);
    }
    record_string(&w->save_error, err ? err->msg : NULL);
}

static void report_on_saved(void *user, const struct err *err)
{
    struct pod_call *call = user;
    struct pod_worker *w = call->worker;
    if (w) {
        w->save_in_flight = false;
        w->record->live.saves_refused = err ? w->record->live.saves_refused + 1 : 0;
        note_save_end(w->record, err);
        log_save(w, err);
        if (err) {
            w->saved = 0;
            w->object_unsaved = true;
            loop_timer_start(&w->wake, 1000);
        } else {
            w->record->live.on_disk = w->saving_verdict == w->record->verdict &&
                                      w->saving_users.len == w->record->users.len;
            worker_dirty(w);
        }
    }
    call_free(call);
}

/* Why it is stopped decides whether it runs again, and nobody but the record knows. */
static bool stops_a_container(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight == ACT_CONTAINER_STOP)
            return true;
    return false;
}

/* What waits for the record to be on disk: making things (its first save), removing containers, reporting an end. */
static bool save_is_waited_for(const struct pod_worker *w)
{
    const struct pod_record *r = w->record;
    bool removes = w->has_containers && (r->stop != STOP_NONE || phase_is_terminal(r->phase));
    return !r->live.on_disk || removes || stops_a_container(r) || pod_record_needs_sync(r) ||
           (w->status.status && !is_delivered(w) && shows_an_end(w->status.status));
}

/* Steps that nobody waits for are remembered together: who dies before finds them in the runtime and in the status. */
int64_t report_save_held_until(const struct pod_worker *w)
{
    return w->unsaved_boot_ns && !save_is_waited_for(w) ? w->unsaved_boot_ns + HOLD_MS * NS_PER_MS : 0;
}

void report_save(struct pod_worker *w, const struct now *now)
{
    AUTO(buf_done) struct buf record = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    AUTO(buf_done) struct buf object = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    uint64_t hash = pod_record_hash(w->record);
    const bool syncs = pod_record_needs_sync(w->record);
    bool same = w->saved == hash && !w->object_unsaved && !syncs;
    w->record->live.saved = same && !w->save_in_flight;
    if (same || !w->unsaved_boot_ns)
        w->unsaved_boot_ns = same ? 0 : now->boot_ns;
    if (same || w->save_in_flight || w->forgotten || report_save_held_until(w) > now->boot_ns)
        return;
    if (pod_record_encode(w->record, &record) < 0) {
        log_error("pod", "record is too large", "pod=%s/%s", w->record->namespace_, w->record->name);
        w->record->live.saves_refused = SAVES_REFUSED_FOR_GOOD;
        return;
    }
    if (w->object && w->object_unsaved)
        (void)json_encode(&k8s_pod_type, worker_pod(w), &object);
    w->save_in_flight = true;
    w->object_unsaved = false;
    w->unsaved_boot_ns = 0;
    w->saved = hash;
    w->saving_verdict = w->record->verdict;
    w->saving_users = w->record->users;
    if (syncs)
        note_sync_begin(w->record);
    (syncs ? pod_store_save_synced : pod_store_save)(w->all->ports->store, w->record->uid,
                                                     object.len ? buf_str(&object) : NULL, buf_str(&record),
                                                     report_on_saved, call_new(w, ACT_NONE, NULL));
}
