/* SPDX-License-Identifier: Apache-2.0 */
/* pods.c - the set of pods: its lifetime, and the events that mark a pod as dirty. */
#include "pod/pods.h"

#include <errno.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/oom.h"
#include "decide/resize.h"
#include "decide/sleep_request.h"
#include "decide/update.h"
#include "manager.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/pinning.h"
#include "worker/qos_cgroups.h"
#include "worker/report.h"
#include "worker/sleep.h"
#include "worker/task.h"

enum { PASSES_PER_ROUND = 32, ROUND_MS = 10 }; /* The loop serves its other sources between two rounds. */
enum { FIRST_LIST_WAIT_MS = 5000 };

/* ---- Rounds of passes ---- */

static void pods_on_round(struct loop_defer *d)
{
    struct pods *p = container_of(d, struct pods, round);
    const int64_t end_ms = clock_boot_ms() + ROUND_MS;
    struct list due;
    list_init(&due);
    for (size_t i = 0; i < PASSES_PER_ROUND && !list_empty(&p->dirty); i++) {
        struct list *node = p->dirty.next;
        list_remove(node);
        list_push_back(&due, node);
    }
    while (!list_empty(&due)) {
        struct pod_worker *w = list_first(&due, struct pod_worker, dirty);
        list_remove(&w->dirty);
        reconcile_pod(w); /* A pod that becomes dirty meanwhile waits for a later round. */
        if (clock_boot_ms() >= end_ms)
            break;
    }
    while (!list_empty(&due)) {
        struct list *node = due.prev;
        list_remove(node);
        list_push_front(&p->dirty, node);
    }
    if (!p->is_stopped && !list_empty(&p->dirty))
        loop_defer_start(&p->round);
    qos_cgroups_update(p);
}

/* The node's settings, the runtime's health and the devices mean nothing to a finished pod. */
void pods_wake_active(struct pods *p)
{
    struct pod_worker *w;
    pods_wake_waiting(p); /* They compete for resources, so their order matters. */
    for (size_t i = 0; (w = worker_next_active(p, &i));)
        worker_dirty(w);
}

/* ---- Changes from the sources ---- */

static bool maps_are_equal(const struct json_map *a, const struct json_map *b)
{
    if (a->len != b->len)
        return false;
    for (size_t i = 0; i < a->len; i++)
        if (!str_eq(json_sorted_map_get(b, a->items[i].key), a->items[i].value))
            return false;
    return true;
}

/* Compares the fields that downwardAPI volumes can show. */
static bool downward_fields_are_equal(const struct k8s_pod *before, const struct k8s_pod *now)
{
    return before->metadata.generation == now->metadata.generation &&
           maps_are_equal(&before->metadata.labels, &now->metadata.labels) &&
           maps_are_equal(&before->metadata.annotations, &now->metadata.annotations);
}

/* An admitted pod keeps its allocated resources until a resize is granted (admission.c). */
static void take_object(struct pod_worker *w, struct k8s_object *object)
{
    const struct k8s_pod *known = worker_pod(w);
    bool is_resized = known && w->record->verdict == VERDICT_ADMITTED &&
                      !resize_is_none(known, K8S_OBJECT_AS(object, k8s_pod));
    struct k8s_object *held = is_resized ? resize_hold(object, known) : NULL;
    if (!w->desired)
        w->desired_since_boot_ns = clock_boot_ns();
    k8s_object_unref(w->desired);
    w->desired = held ? k8s_object_ref(object) : NULL;
    k8s_object_unref(w->object);
    w->object = held ? held : k8s_object_ref(object);
}

void pods_set(struct pods *p, struct k8s_object *object)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    if (!pod)
        return;
    if (!pod_is_sound(pod)) {
        log_error("pod", "ignoring a pod with invalid names", "pod=" LOG_Q, LOG_QUOTE(str_or(pod->metadata.name, "")));
        return;
    }
    if (pods_quarantine_level(p, pod->metadata.uid) != QUARANTINE_NONE) {
        pods_quarantine_set(p, object);
        return;
    }
    SUBJECT_SCOPE(subject_of(pod->metadata.uid));
    struct pod_worker *w = worker_get(p, pod->metadata.uid);
    if (!w) {
        struct pod_record *r = pod_record_new(pod->metadata.uid, str_or(pod->metadata.namespace, "default"),
                                              str_or(pod->metadata.name, ""));
        w = worker_new(p, r);
    }
    if (!w->in_source)
        record_source_restored(w->record);
    w->in_source = true;
    w->is_removed = false;
    worker_set_name(w, str_or(pod->metadata.namespace, "default"), pod->metadata.name);
    const struct k8s_pod *known = worker_pod(w);
    bool spec_same = known && known->metadata.generation == pod->metadata.generation && known->metadata.generation > 0;
    if (!spec_same || known->metadata.deletion_timestamp.has != pod->metadata.deletion_timestamp.has)
        w->checkpoint.object_is_dirty = true; /* A change of the status alone needs no save. */
    if (known && p->providers->network_policy && !maps_are_equal(&known->metadata.labels, &pod->metadata.labels))
        w->checkpoint.object_is_dirty = true; /* After a restart, the stored labels select its policies. */
    if (known && !sleep_annotations_are_equal(&known->metadata, &pod->metadata)) {
        w->checkpoint.object_is_dirty = true;
        w->sleep_request_is_read = false;
    }
    if (!spec_same)
        w->admission.support_is_checked = false;
    if (known && !downward_fields_are_equal(known, pod))
        w->record->live.volumes_stale = w->record->live.contents_stale = true;
    take_object(w, object);
    worker_index(w, false);
    worker_status_observe(w);
    worker_dirty(w);
}

void worker_remove_source(struct pod_worker *w)
{
    if (!w)
        return;
    w->in_source = false;
    w->is_removed = true;
    w->record->live.api_deleted = true;
    worker_dirty(w);
    pods_wake_waiting(w->pods);
}

void pods_remove(struct pods *p, const char *uid)
{
    pods_quarantine_remove(p, uid);
    worker_remove_source(worker_get(p, uid));
}

static void on_first_list_overdue(struct loop_timer *t)
{
    pods_wake_active(container_of(t, struct pods, first_list));
}

void pods_sources_ready(struct pods *p)
{
    p->sources_ready = true;
    loop_timer_stop(&p->first_list);
    pods_liveness_changed(p);
    pods_wake_active(p);
}

/* ---- Changes from the rest of the agent ---- */

void pods_settings_changed(struct pods *p)
{
    if (p->providers->log_grace && p->settings->policy.disk_is_short)
        p->providers->log_grace->reclaim(p->providers->log_grace);
    if (p->providers->log_retention && p->settings->policy.disk_is_short)
        p->providers->log_retention->reclaim(p->providers->log_retention);
    pods_wake_active(p);
    qos_cgroups_update(p);
}

void pods_wake(struct pods *p, const char *uid)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w)
        worker_dirty(w);
}

void pods_refs_changed(struct pods *p, const char *uid)
{
    struct pod_worker *w = worker_get(p, uid);
    if (!w)
        return;
    for (size_t i = 0; i < w->record->containers_len; i++)
        w->record->containers[i].live.create.not_before_boot_ns = 0;
    w->record->live.volumes.not_before_boot_ns = 0;
    w->record->live.volumes_teardown.not_before_boot_ns = 0;
    w->record->live.volumes_stale = w->record->live.contents_stale = true;
    w->record->live.sandbox.not_before_boot_ns = 0;
    w->sleep_request_is_read = false;
    worker_dirty(w);
}

int pods_evict(struct pods *p, const char *uid, const char *reason, const char *message,
               const struct json_map *annotations, int64_t grace_ms)
{
    struct pod_worker *w = worker_get(p, uid);
    if (!w)
        return -ENOENT;
    struct now now = clock_now();
    if (w->record->stop == STOP_NONE && str_eq(reason, reason_name(REASON_EVICTED)))
        worker_event_annotated(w, REASON_EVICTED, message, annotations);
    record_eviction(w->record, reason, message, grace_ms, &now);
    worker_dirty(w);
    return 0;
}

void pods_note_oom_kill(struct pods *p, const struct oom_kill *kill)
{
    const struct now now = clock_now();
    struct pod_worker *w;
    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (oom_record_kill(w->record, kill, &now))
            worker_dirty(w);
}

static void pods_on_probed(void *user, const char *uid, const char *container, uint32_t attempt, enum probe_kind kind,
                           enum probe_verdict verdict)
{
    struct pod_worker *w = worker_get(user, uid);
    if (w && record_probe_result(w->record, container, attempt, kind, verdict))
        worker_dirty(w);
}

static void pods_on_probing(void *user, const char *uid, bool is_probing)
{
    struct pod_worker *w = worker_get(user, uid);
    if (w)
        worker_note_probing(w, is_probing);
}

static void pods_on_listening(void *user, const char *uid, const char *container)
{
    struct pod_worker *w = worker_get(user, uid);
    const struct now now = clock_now();

    if (w)
        pod_timeline_record_listening(&w->timeline, worker_pod(w), container, &now);
}

static void pods_on_devices(void *user, const char *uid)
{
    struct pod_worker *w = worker_get(user, uid);
    if (w)
        worker_dirty(w);
}

/* A pod whose record was lost, or that a kubelet has run, is unknown until its source lists it. */
static enum pod_liveness pods_liveness(void *user, const char *uid)
{
    const struct pods *p = user;
    const struct pod_worker *w = worker_get(p, uid);
    if (w ? w->has_ended : p->sources_ready)
        return POD_ENDED;
    return w && w->is_wanted && w->in_source ? POD_ACTIVE : POD_UNCERTAIN;
}

static void report_log_error(struct pod_worker *w, const struct rt_event *event)
{
    const struct rt_container *c = worker_find_container(w, event->container_id);
    AUTO(free) char *message = xasprintf("write %s: %s", str_or(c ? c->log_path : NULL, "the log"), event->message);
    log_warn("pod", "container output was lost", "pod=%s/%s error=" LOG_Q, w->record->namespace_, w->record->name,
             LOG_QUOTE(message));
    worker_event(w, REASON_LOG_ERROR, message);
}

/* A remote runtime can report a pod late: after an outage, or if it has finished a request of the previous agent. */
static void pods_on_event(void *user, const struct rt_event *event)
{
    struct pods *p = user;
    struct pod_worker *w = worker_get(p, event->pod_uid);
    if (w && event->kind == RT_EVENT_SANDBOX_WOKE)
        worker_note_thaw(w, event->message);
    if (w && event->kind == RT_EVENT_SANDBOX_VISITED)
        worker_note_visit(w);

    const bool is_unknown_sandbox = !w && event->kind == RT_EVENT_SANDBOX_CHANGED;
    if (!p->is_stopped && (event->kind == RT_EVENT_HEALTH_CHANGED || is_unknown_sandbox)) {
        pods_adopt_running(p);
        return;
    }
    if (!w)
        return;

    if (event->kind == RT_EVENT_CONTAINER_EXITED && event->container_id && !p->is_stopped)
        log_rotation_undo(w, worker_find_container(w, event->container_id));

    if (event->kind == RT_EVENT_LOG_ERROR)
        report_log_error(w, event);
    else if (event->kind == RT_EVENT_LOG_FULL)
        log_rotation_check(w);
    else if (event->kind == RT_EVENT_COMPILING)
        worker_event(w, REASON_COMPILING, event->message);
    else if (event->kind == RT_EVENT_SETTING_IGNORED)
        worker_event(w, REASON_IGNORED, event->message);
    else if (event->kind == RT_EVENT_UNSUPPORTED_IMPORT)
        worker_event(w, REASON_UNSUPPORTED_IMPORT, event->message);
    else
        worker_dirty(w);
}

/* ---- Lifetime ---- */

int pods_new(const struct pod_settings *settings, const struct pod_providers *providers, struct pods **ret,
             struct err *err)
{
    struct pods *p = NEW(struct pods);
    p->settings = settings;
    p->providers = providers;
    list_init(&p->dirty);
    list_init(&p->waiting);
    list_init(&p->detached_tasks);
    loop_defer_init(&p->round, providers->loop, "pods", pods_on_round);
    loop_timer_init(&p->first_list, providers->loop, "first list of pods", on_first_list_overdue);
    if (providers->cluster->ops->status)
        loop_timer_start(&p->first_list, FIRST_LIST_WAIT_MS);
    qos_cgroups_init(p);
    const int r = pods_load(p, err);
    if (r < 0) {
        pods_free(p);
        return r;
    }
    providers->runtime->set_events(providers->runtime, pods_on_event, p);
    probes_listen(providers->probes, pods_on_probed, p);
    probes_on_listening(providers->probes, pods_on_listening);
    if (settings->allows_sleep)
        probes_on_probing(providers->probes, pods_on_probing);
    pods_adopt_running(p);
    pods_listen_to_allocators(p, &(struct pod_devices_listener){ pods_liveness, pods_on_devices, p });
    log_rotation_start(p);
    *ret = p;
    return 0;
}

void pods_stop(struct pods *p)
{
    struct pod_worker *w;
    if (p->is_stopped)
        return; /* The providers may have been freed since. */
    p->is_stopped = true;
    probes_listen(p->providers->probes, NULL, NULL);
    pods_listen_to_allocators(p, NULL);
    for (size_t i = 0; (w = worker_next(p, &i));)
        worker_detach_tasks(w);
    pods_quarantine_stop(p);
    loop_defer_stop(&p->round);
    loop_timer_stop(&p->first_list);
    if (p->log_check.loop)
        loop_timer_stop(&p->log_check);
    if (p->shutdown.poll.loop)
        loop_timer_stop(&p->shutdown.poll);
    loop_timer_stop(&p->qos_cgroups.retry);
}

struct pods *pods_free(struct pods *p)
{
    if (!p)
        return NULL;
    pods_stop(p);
    struct pod_worker *w;
    for (size_t i = 0; (w = worker_next(p, &i));)
        worker_free(w);
    list_destroy(&p->detached_tasks, struct pod_task, node, pod_task_abandon);
    pods_quarantine_done(p);
    map_done(&p->workers);
    map_done(&p->active);
    map_done(&p->by_name);
    map_done(&p->asleep_by_address);
    free(p);
    return NULL;
}

void pods_on_gone(struct pods *p, pods_gone_fn fn, void *user)
{
    p->on_gone = fn;
    p->gone_user = user;
}

void pods_on_changed(struct pods *p, pods_reconciled_fn fn, void *user)
{
    p->on_changed = fn;
    p->changed_user = user;
}

void pods_on_reconciled(struct pods *p, pods_reconciled_fn fn, void *user)
{
    p->on_reconciled = fn;
    p->reconciled_user = user;
}

void pods_on_stale_node(struct pods *p, pods_stale_node_fn fn, void *user)
{
    p->on_stale_node = fn;
    p->stale_node_user = user;
}
