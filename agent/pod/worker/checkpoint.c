/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoint.c - saves a pod's record and its object. */
#include "base/limits.h"
#include "base/log.h"
#include "base/str.h"
#include "decide/run_stop.h"
#include "decide/update.h"
#include "record/codec.h"
#include "worker/events.h"
#include "worker/report.h"
#include "worker/task.h"

enum { HOLD_MS = 200, RETRY_MS = 1000 };

struct save_request {
    struct pod_task task;
    enum pod_verdict verdict; /* The pod's resources are created only once these two are on disk. */
    struct rt_ids users;
};

/* A save is retried every second, so each reason is logged only once. */
static void log_result(struct pod_worker *w, const struct err *err)
{
    const struct pod_record *r = w->record;

    if (err && !str_eq(w->checkpoint.error, err->msg)) {
        log_error("pod", "cannot save the pod record, retrying", "pod=%s/%s error=" LOG_Q, r->namespace_, r->name,
                  LOG_QUOTE(err->msg));
        if (!r->live.on_disk) /* The pod cannot start without its record. */
            worker_event(w, REASON_DATA_DIRECTORIES, err->msg);
    } else if (!err && w->checkpoint.error) {
        log_info("pod", "saved the pod record after earlier failures", "pod=%s/%s", r->namespace_, r->name);
    }
    record_string(&w->checkpoint.error, err ? err->msg : NULL);
}

static void on_saved(void *user, const struct err *err)
{
    struct save_request *request = user;
    struct pod_worker *w = request->task.worker;

    if (w) {
        struct pod_record *r = w->record;

        w->checkpoint.in_flight = false;
        r->live.save_failures = err ? r->live.save_failures + 1 : 0;
        record_save_result(r, err);
        log_result(w, err);
        if (err) {
            w->checkpoint.hash = 0;
            w->checkpoint.object_is_dirty = true;
            loop_timer_start(&w->wake, RETRY_MS);
        } else {
            r->live.on_disk = request->verdict == r->verdict && request->users.len == r->users.len;
            worker_dirty(w);
        }
    }
    pod_task_free(&request->task);
}

/* Creating the pod's resources, stopping or removing its containers and reporting an exit all wait for a save. */
static bool save_is_urgent(const struct pod_worker *w)
{
    const struct pod_record *r = w->record;
    const bool removes_containers = w->has_containers && (r->stop != STOP_NONE || phase_is_terminal(r->phase));

    return !r->live.on_disk || removes_containers || pod_record_stops_a_run(r) || pod_record_needs_sync(r) ||
           status_sync_awaits_save(&w->status);
}

/* Other changes are saved together. After a crash, the runtime and the pod's status still have them. */
int64_t worker_checkpoint_due(const struct pod_worker *w)
{
    const int64_t since_ns = w->checkpoint.dirty_since_boot_ns;

    return since_ns && !save_is_urgent(w) ? since_ns + HOLD_MS * NS_PER_MS : 0;
}

static void start_save(struct pod_worker *w, uint64_t hash, bool syncs)
{
    AUTO(buf_done) struct buf record = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    AUTO(buf_done) struct buf object = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    struct worker_checkpoint *c = &w->checkpoint;

    if (pod_record_encode(w->record, &record) < 0) {
        log_error("pod", "record is too large", "pod=%s/%s", w->record->namespace_, w->record->name);
        w->record->live.save_failures = SAVE_FAILURES_PERSISTENT;
        return;
    }
    if (w->object && c->object_is_dirty)
        (void)json_encode(&k8s_pod_type, worker_pod(w), &object);
    *c = (struct worker_checkpoint){ .hash = hash, .in_flight = true, .error = c->error };
    struct save_request *request = pod_task_new(w, sizeof(*request), NULL);

    request->verdict = w->record->verdict;
    request->users = w->record->users;

    struct pod_store *store = w->pods->providers->store;
    const char *object_text = object.len ? buf_str(&object) : NULL;
    if (syncs) {
        record_sync_start(w->record);
        pod_store_save_synced(store, w->record->uid, object_text, buf_str(&record), on_saved, request);
    } else {
        pod_store_save(store, w->record->uid, object_text, buf_str(&record), on_saved, request);
    }
}

void worker_checkpoint_save(struct pod_worker *w, const struct now *now)
{
    struct worker_checkpoint *c = &w->checkpoint;
    const uint64_t hash = pod_record_hash(w->record);
    const bool syncs = pod_record_needs_sync(w->record);
    const bool is_dirty = c->hash != hash || c->object_is_dirty || syncs;

    w->record->live.saved = !is_dirty && !c->in_flight;
    if (!is_dirty)
        c->dirty_since_boot_ns = 0;
    else if (!c->dirty_since_boot_ns)
        c->dirty_since_boot_ns = now->boot_ns;
    if (is_dirty && !c->in_flight && !w->is_forgotten && worker_checkpoint_due(w) <= now->boot_ns)
        start_save(w, hash, syncs);
}
