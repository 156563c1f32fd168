/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The set of pods, and which of them are reconciled next.
 */
#include "pod/pods.h"

#include <errno.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/oom.h"
#include "decide/resize.h"
#include "pod/recover.h"
#include "record/codec.h"
#include "worker.h"

enum { PASSES_PER_ROUND = 32 }; /* The loop serves its other sources between two rounds. */
enum { FIRST_LIST_WAIT_MS = 5000 };

/* ---- the index of names ---- */

static char *name_key(const char *namespace_, const char *name)
{
    return xasprintf("%s/%s", str_or(namespace_, ""), str_or(name, ""));
}

/* A pod without a name is not indexed: nobody can ask for it, and all such pods would form one chain. */
static void name_link(struct pod_worker *w)
{
    AUTO(free) char *key = name_key(w->record->namespace_, w->record->name);
    if (!str_empty(w->record->name))
        w->same_name = map_put(&w->all->by_name, key, w);
}

static void name_unlink(struct pod_worker *w)
{
    AUTO(free) char *key = name_key(w->record->namespace_, w->record->name);
    struct pod_worker *first = map_get(&w->all->by_name, key), **link = &first;
    while (*link && *link != w)
        link = &(*link)->same_name;
    if (*link)
        *link = TAKE_PTR(w->same_name);
    if (first)
        (void)map_put(&w->all->by_name, key, first);
    else
        (void)map_remove(&w->all->by_name, key);
}

/* ---- one pod ---- */

static void on_wake(struct loop_timer *t)
{
    worker_dirty(container_of(t, struct pod_worker, wake));
}

struct pod_worker *worker_get(const struct pods *p, const char *uid)
{
    return uid ? map_get(&p->workers, uid) : NULL;
}

struct pod_worker *worker_next(const struct pods *p, size_t *i)
{
    void *w;
    return map_next(&p->workers, i, NULL, &w) ? w : NULL;
}

struct pod_worker *worker_next_active(const struct pods *p, size_t *i)
{
    void *w;
    return map_next(&p->active, i, NULL, &w) ? w : NULL;
}

static bool waits_for_room(const struct pod_worker *w)
{
    return w->desired || (w->came_boot_ns && w->in_source && w->record->verdict == VERDICT_NONE);
}

void worker_index(struct pod_worker *w, bool is_finished)
{
    if (is_finished)
        (void)map_remove(&w->all->active, w->record->uid);
    else
        (void)map_put(&w->all->active, w->record->uid, w);
    if (is_finished || !waits_for_room(w))
        list_remove(&w->waiting);
    else if (!list_linked(&w->waiting))
        list_push_back(&w->all->waiting, &w->waiting);
}

static struct pod_worker *worker_with(struct pods *p, struct pod_record *record)
{
    struct pod_worker *w = NEW(struct pod_worker);
    w->all = p;
    w->record = record;
    list_init(&w->calls);
    list_init(&w->dirty);
    list_init(&w->waiting);
    loop_timer_init(&w->wake, p->ports->loop, "pod", on_wake);
    loop_timer_init(&w->doubt, p->ports->loop, "pod status", report_on_doubt);
    (void)map_put(&p->workers, record->uid, w);
    name_link(w);
    worker_index(w, false);
    return w;
}

static struct pod_worker *worker_add(struct pods *p, const char *uid, const char *namespace_, const char *name)
{
    struct pod_record *r = pod_record_new(uid, str_or(namespace_, ""), str_or(name, ""));
    /* Nothing is known of what was made for it: it is all looked for. */
    r->volumes_made = r->remains_made = true;
    return worker_with(p, r);
}

/* What is known by its UID alone gets its names from whoever knows them. */
static void worker_name(struct pod_worker *w, const char *namespace_, const char *name)
{
    if (!str_empty(w->record->namespace_) && !str_empty(w->record->name))
        return;
    name_unlink(w);
    if (str_empty(w->record->namespace_))
        record_string(&w->record->namespace_, namespace_);
    if (str_empty(w->record->name))
        record_string(&w->record->name, name);
    name_link(w);
}

/* Their answers are taken, and lead to nothing. */
static void leave_calls(struct pod_worker *w)
{
    struct pod_call *call;
    list_each(call, &w->calls, struct pod_call, node) {
        call->worker = NULL;
        list_remove(&call->node);
        list_push_back(&w->all->calls, &call->node);
    }
}

void worker_free(struct pod_worker *w)
{
    struct pods *all = w->all;
    AUTO(pod_record_free) struct pod_record *record = w->record;
    leave_calls(w);
    struct pod_refs *refs = w->all->ports->refs;
    if (w->probed && !w->all->stopped)
        probes_set(w->all->ports->probes, w->object, NULL, 0);
    refs->ops->release(refs, w->record->uid);
    if (!w->all->stopped)
        pods_liveness_changed(w->all);
    observe_done(w);
    (void)map_remove(&w->all->workers, w->record->uid);
    name_unlink(w);
    worker_index(w, true);
    qos_groups_set_request(w, NULL);
    list_remove(&w->dirty);
    loop_timer_stop(&w->wake);
    loop_timer_stop(&w->doubt);
    k8s_object_unref(w->object);
    k8s_object_unref(w->desired);
    report_done(&w->status);
    report_done(&w->sent);
    report_done(&w->server);
    retry_clear(&w->status_retry);
    free(w->save_error);
    free(w->waits_for);
    free(w->devices_awaited);
    free(w);
    pods_room(all);
    qos_groups_follow(all);
    if (all->gone && !all->stopped)
        all->gone(all->gone_user, record->uid, record->namespace_, record->name);
}

void worker_dirty(struct pod_worker *w)
{
    if (w->all->stopped || list_linked(&w->dirty))
        return;
    list_push_back(&w->all->dirty, &w->dirty);
    loop_defer_start(&w->all->round);
}

static void pods_on_round(struct loop_defer *d)
{
    struct pods *p = container_of(d, struct pods, round);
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
    }
    if (!p->stopped && !list_empty(&p->dirty))
        loop_defer_start(&p->round);
    qos_groups_follow(p);
}

/* Priority, then class, then who has waited longest. */
static int waits_before(const void *a, const void *b)
{
    const struct pod_worker *x = *(struct pod_worker *const *)a, *y = *(struct pod_worker *const *)b;
    const struct k8s_pod *p = worker_pod(x), *q = worker_pod(y);
    if (p->spec.priority.value != q->spec.priority.value)
        return p->spec.priority.value > q->spec.priority.value ? -1 : 1;
    if (pod_qos(p) != pod_qos(q))
        return pod_qos(p) < pod_qos(q) ? -1 : 1;
    return x->desired_boot_ns < y->desired_boot_ns ? -1 : x->desired_boot_ns > y->desired_boot_ns;
}

void pods_room(struct pods *p)
{
    AUTO(free) struct pod_worker **waiting = xcalloc(list_len(&p->waiting) + 1, sizeof(struct pod_worker *));
    size_t len = 0;
    struct pod_worker *w;
    list_each(w, &p->waiting, struct pod_worker, waiting)
        if (waits_for_room(w))
            waiting[len++] = w;
    qsort(waiting, len, sizeof(struct pod_worker *), waits_before);
    for (size_t i = 0; i < len; i++)
        worker_dirty(waiting[i]);
}

/* ---- the set ---- */

static bool has_same(const struct json_map *a, const struct json_map *b)
{
    for (size_t i = 0; i < a->len && a->len == b->len; i++)
        if (!str_eq(json_map_get(b, a->items[i].key), a->items[i].value))
            return false;
    return a->len == b->len;
}

/* What a pod's volumes may show of the pod itself. */
static bool shows_the_same(const struct k8s_pod *before, const struct k8s_pod *now)
{
    return before->metadata.generation == now->metadata.generation &&
           has_same(&before->metadata.labels, &now->metadata.labels) &&
           has_same(&before->metadata.annotations, &now->metadata.annotations);
}

/* A pod that was admitted keeps the resources that it has been allocated until others are (reconcile.c). */
static void take_object(struct pod_worker *w, struct k8s_object *object)
{
    const struct k8s_pod *known = worker_pod(w);
    bool other = known && w->record->verdict == VERDICT_ADMITTED &&
                 !resize_is_none(known, K8S_OBJECT_AS(object, k8s_pod));
    struct k8s_object *held = other ? resize_hold(object, known) : NULL;
    if (!w->desired)
        w->desired_boot_ns = clock_boot_ns();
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
    struct pod_worker *w = worker_get(p, pod->metadata.uid);
    if (!w) {
        struct pod_record *r = pod_record_new(pod->metadata.uid, str_or(pod->metadata.namespace, "default"),
                                              str_or(pod->metadata.name, ""));
        w = worker_with(p, r);
    }
    if (!w->in_source)
        note_source_is_back(w->record);
    w->in_source = true;
    w->unwanted = false;
    worker_name(w, str_or(pod->metadata.namespace, "default"), pod->metadata.name);
    const struct k8s_pod *known = worker_pod(w);
    bool spec_same = known && known->metadata.generation == pod->metadata.generation && known->metadata.generation > 0;
    if (!spec_same || known->metadata.deletion_timestamp.has != pod->metadata.deletion_timestamp.has)
        w->object_unsaved = true; /* the status in the file is of no interest */
    if (!spec_same)
        w->checked = false;
    if (known && !shows_the_same(known, pod))
        w->record->live.volumes_stale = w->record->live.contents_stale = true;
    take_object(w, object);
    worker_index(w, false);
    report_check(w);
    worker_dirty(w);
}

void pods_remove(struct pods *p, const char *uid)
{
    struct pod_worker *w = worker_get(p, uid);
    if (!w)
        return;
    w->in_source = false;
    w->unwanted = true;
    w->record->live.api_deleted = true;
    worker_dirty(w);
    pods_room(p);
}

void pods_on_gone(struct pods *p, pods_gone_fn fn, void *user)
{
    p->gone = fn;
    p->gone_user = user;
}

void pods_on_reconciled(struct pods *p, pods_reconciled_fn fn, void *user)
{
    p->reconciled = fn;
    p->reconciled_user = user;
}

void pods_on_doubt(struct pods *p, pods_doubt_fn fn, void *user)
{
    p->doubt = fn;
    p->doubt_user = user;
}

/* The node's settings, the runtime's health and the devices mean nothing to a finished pod. */
static void reconcile_active(struct pods *p)
{
    struct pod_worker *w;
    for (size_t i = 0; (w = worker_next_active(p, &i));)
        worker_dirty(w);
}

static void on_first_list_overdue(struct loop_timer *t)
{
    reconcile_active(container_of(t, struct pods, first_list));
}

void pods_sources_ready(struct pods *p)
{
    p->sources_ready = true;
    loop_timer_stop(&p->first_list);
    pods_liveness_changed(p);
    reconcile_active(p);
}

void pods_settings_changed(struct pods *p)
{
    if (p->ports->log_retention && p->settings->policy.disk_is_short)
        p->ports->log_retention->reclaim(p->ports->log_retention);
    reconcile_active(p);
    qos_groups_follow(p);
}

void pods_refs_changed(struct pods *p, const char *uid)
{
    struct pod_worker *w = worker_get(p, uid);
    if (!w)
        return;
    for (size_t i = 0; i < w->record->containers_len; i++)
        w->record->containers[i].live.create.not_before_boot_ns = 0;
    w->record->live.volumes.not_before_boot_ns = 0;
    w->record->live.volumes_gone.not_before_boot_ns = 0;
    w->record->live.volumes_stale = w->record->live.contents_stale = true;
    w->record->live.sandbox.not_before_boot_ns = 0;
    worker_dirty(w);
}

int pods_evict(struct pods *p, const char *uid, const char *reason, const char *message,
               const struct json_map *annotations, int64_t grace_ms)
{
    struct pod_worker *w = worker_get(p, uid);
    if (!w)
        return -ENOENT;
    struct now now = clock_now();
    if (w->record->stop == STOP_NONE && str_eq(reason, word_reason(WORD_EVICTED)))
        report_annotated(w, WORD_EVICTED, message, annotations);
    note_eviction(w->record, reason, message, grace_ms, &now);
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
    if (w && note_probe(w->record, container, attempt, kind, verdict))
        worker_dirty(w);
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

/* ---- start and end ---- */

struct load {
    struct pods *p;
    struct err *err;
    int r;
};

/* A record of a newer format ends the start. A damaged record is set aside, and the pod is then treated as if each of
 * its resources may exist. */
static int pods_read_record(struct pod_store *store, const char *uid, const char *text, struct pod_record **ret,
                            struct err *err)
{
    int r = pod_record_decode(text, strlen(text), ret, err);
    if (r == 0 && !str_eq((*ret)->uid, uid)) {
        r = err_set(err, -EINVAL, "the record belongs to pod %s", (*ret)->uid);
        pod_record_free(TAKE_PTR(*ret));
    }
    if (r == -EPROTO)
        return err_wrap(err, "record of pod %s", uid);
    if (r < 0)
        r = pod_store_set_aside(store, uid, POD_STORE_RECORD, err);
    return r;
}

static void load_one(void *user, const char *uid, const char *pod_json, const char *record_json)
{
    struct load *load = user;
    struct pod_record *record = NULL;
    struct k8s_object *object = NULL;
    if (load->r < 0)
        return;
    if (record_json)
        load->r = pods_read_record(load->p->ports->store, uid, record_json, &record, load->err);
    if (load->r < 0)
        return;
    if (pod_json && k8s_decode(&k8s_pod_type, pod_json, strlen(pod_json), &object, load->err) < 0)
        load->r = pod_store_set_aside(load->p->ports->store, uid, POD_STORE_OBJECT, load->err);
    struct pod_worker *w = record ? worker_with(load->p, record) : worker_add(load->p, uid, NULL, NULL);
    w->object = object;
    w->saved = record ? pod_record_hash(record) : 0;
    w->record->live.on_disk = record;
    if (object)
        worker_name(w, k8s_object_metadata(object)->namespace, k8s_object_metadata(object)->name);
}

static void report_log_error(struct pod_worker *w, const struct rt_event *event)
{
    const struct rt_container *c = observe_find(w, event->container_id);
    AUTO(free) char *message = xasprintf("write %s: %s", str_or(c ? c->log_path : NULL, "the log"), event->message);
    log_warn("pod", "container output was lost", "pod=%s/%s error=" LOG_Q, w->record->namespace_, w->record->name,
             LOG_QUOTE(message));
    report_warning(w, WORD_LOG_ERROR, message);
}

static void find_running_pods(struct pods *p);

/* A remote runtime can report a pod late: after an outage, or if it has finished a request of the previous agent. */
static void pods_on_event(void *user, const struct rt_event *event)
{
    struct pods *p = user;
    struct pod_worker *w = worker_get(p, event->pod_uid);
    if (!p->stopped && (event->kind == RT_EVENT_HEALTH_CHANGED || (!w && event->kind == RT_EVENT_SANDBOX_CHANGED)))
        find_running_pods(p);
    else if (w && event->kind == RT_EVENT_LOG_ERROR)
        report_log_error(w, event);
    else if (w)
        worker_dirty(w);
}

/* Those that run here, whatever is known of them. */
static void find_running_pods(struct pods *p)
{
    const struct rt_runtime *rt = p->ports->runtime;
    struct rt_sandbox_list sandboxes = rt->sandboxes->ops->list(rt->sandboxes, NULL);
    const char *uid;
    for (size_t i = 0; i < sandboxes.len; i++) {
        const struct rt_sandbox *s = &sandboxes.items[i];
        struct pod_worker *w = worker_get(p, s->uid);
        if (w)
            worker_index(w, false); /* A finished pod can have a sandbox from before a reboot. */
        worker_name(w ? w : worker_add(p, s->uid, s->namespace_, s->name), s->namespace_, s->name);
        /* If a damaged record has lost a pod's user IDs, another pod could get the same ones. */
        pods_adopt_users(p, s->uid, &s->users);
    }
    for (size_t i = 0; (uid = rt->containers->ops->next_pod(rt->containers, &i));)
        if (*uid && !worker_get(p, uid))
            (void)worker_add(p, uid, NULL, NULL);
    reconcile_active(p);
}

int pods_new(const struct pod_settings *settings, const struct pod_ports *ports, struct pods **ret, struct err *err)
{
    struct pods *p = NEW(struct pods);
    p->settings = settings;
    p->ports = ports;
    list_init(&p->dirty);
    list_init(&p->waiting);
    list_init(&p->calls);
    loop_defer_init(&p->round, ports->loop, "pods", pods_on_round);
    loop_timer_init(&p->first_list, ports->loop, "first list of pods", on_first_list_overdue);
    if (ports->cluster->ops->status)
        loop_timer_start(&p->first_list, FIRST_LIST_WAIT_MS);
    qos_groups_init(p);
    struct load load = { .p = p, .err = err };
    int r = pod_store_load(ports->store, load_one, &load, err);
    if (r == 0)
        r = load.r;
    if (r < 0) {
        pods_free(p);
        return r;
    }
    ports->runtime->set_events(ports->runtime, pods_on_event, p);
    probes_listen(ports->probes, pods_on_probed, p);
    find_running_pods(p);
    pods_listen_to_allocators(p, &(struct pod_devices_listener){ pods_liveness, pods_on_devices, p });
    log_rotate_start(p);
    *ret = p;
    return 0;
}

void pods_stop(struct pods *p)
{
    struct pod_worker *w;
    if (p->stopped)
        return; /* the ports may be gone since */
    p->stopped = true;
    probes_listen(p->ports->probes, NULL, NULL);
    pods_listen_to_allocators(p, NULL);
    for (size_t i = 0; (w = worker_next(p, &i));)
        leave_calls(w);
    loop_defer_stop(&p->round);
    loop_timer_stop(&p->first_list);
    if (p->rotate.loop)
        loop_timer_stop(&p->rotate);
    if (p->shutdown.timer.loop)
        loop_timer_stop(&p->shutdown.timer);
    loop_timer_stop(&p->qos_groups.again);
}

struct pods *pods_free(struct pods *p)
{
    if (!p)
        return NULL;
    pods_stop(p);
    struct pod_worker *w;
    for (size_t i = 0; (w = worker_next(p, &i));)
        worker_free(w);
    struct pod_call *call;
    list_each(call, &p->calls, struct pod_call, node)
        call_free(call);
    map_done(&p->workers);
    map_done(&p->active);
    map_done(&p->by_name);
    free(p);
    return NULL;
}

/* ---- for those who ask ---- */

static struct pod_view view_of(const struct pod_worker *w)
{
    struct k8s_object *object = w->desired ? w->desired : w->object;
    struct rt_sandbox_list sandboxes = observe_sandboxes(w);
    const bool is_evicted = w->record->stop == STOP_EVICTED &&
                            str_eq(w->record->verdict_reason, word_reason(WORD_EVICTED));
    /* The phase changes with the status, and none is computed before the API server has listed the pod. */
    const bool has_ended = is_evicted || phase_is_terminal(w->record->phase);
    return (struct pod_view){
        .uid = w->record->uid,
        .namespace_ = w->record->namespace_,
        .name = w->record->name,
        .object = object,
        .allocated = worker_pod(w),
        .pod = K8S_OBJECT_AS(object, k8s_pod),
        .status = w->status_in_object ? &worker_pod(w)->status : w->status.status,
        .waits_for = w->waits_for,
        .has_volumes = w->record->live.volumes_ready || w->has_containers,
        .is_evicted = is_evicted,
        .is_cleaned = has_ended && !sandboxes.len && !w->has_containers && !w->record->volumes_made,
        .is_remnant = !w->all->shutdown.begun && pod_record_is_remnant(w->record, !w->came_boot_ns),
        .sandbox_id = sandboxes.len && sandboxes.items[0].state == RT_SANDBOX_READY ? sandboxes.items[0].id : NULL,
    };
}

size_t pods_len(const struct pods *p)
{
    return map_len(&p->workers);
}

struct pods_starts pods_starts(const struct pods *p)
{
    return p->starts;
}

bool pods_next(const struct pods *p, size_t *i, struct pod_view *ret)
{
    const struct pod_worker *w = worker_next(p, i);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_next_active(const struct pods *p, size_t *i, struct pod_view *ret)
{
    const struct pod_worker *w = worker_next_active(p, i);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_find_uid(const struct pods *p, const char *uid, struct pod_view *ret)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w)
        *ret = view_of(w);
    return w;
}

/* A pod that replaces one of its name may be here before that one has gone: the wanted one counts. */
static const struct pod_worker *view_find(const struct pods *p, const char *namespace_, const char *name)
{
    AUTO(free) char *key = name_key(namespace_, name);
    const struct pod_worker *found = NULL;
    for (const struct pod_worker *w = map_get(&p->by_name, key); w; w = w->same_name) /* newest first */
        if (!found || !found->in_source)
            found = w;
    return found;
}

bool pods_find(const struct pods *p, const char *namespace_, const char *name, struct pod_view *ret)
{
    const struct pod_worker *w = view_find(p, namespace_, name);
    if (w)
        *ret = view_of(w);
    return w;
}

bool pods_log(const struct pods *p, const char *namespace_, const char *name, const char *container, uint32_t back,
              struct pod_log *ret)
{
    const struct pod_worker *w = view_find(p, namespace_, name);
    const struct container_record *rec = w ? pod_record_container(w->record, container) : NULL;
    if (!rec)
        return false;
    bool fresh = rec->current->state == RT_CONTAINER_NONE || rec->current->state == RT_CONTAINER_CREATED;
    const struct rt_container *run = fresh || back ? rec->previous : rec->current;
    const uint32_t older = back > 1 ? back - 1 : 0;
    if (run->state == RT_CONTAINER_NONE || run->attempt < older)
        return false;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    (void)snprintf(ret->path, sizeof(ret->path), "%s/%s/%u.log",
                   path_of_logs(p, namespace_, name, w->record->uid, arena), container, run->attempt - older);
    (void)snprintf(ret->container_id, sizeof(ret->container_id), "%s", older ? "" : str_or(run->id, ""));
    ret->running = run->state == RT_CONTAINER_RUNNING;
    return true;
}

const char *pods_running_container(const struct pods *p, const char *namespace_, const char *name,
                                   const char *container)
{
    const struct pod_worker *w = view_find(p, namespace_, name);
    const struct container_record *rec = w ? pod_record_container(w->record, container) : NULL;
    return rec && rec->current->state == RT_CONTAINER_RUNNING ? rec->current->id : NULL;
}

/* ---- what is found on the node ---- */

void pods_each_run(const struct pods *p, void (*fn)(void *user, const struct pod_run *run), void *user)
{
    const struct pod_worker *w;
    for (size_t i = 0; (w = worker_next(p, &i));) {
        const struct pod_record *r = w->record;
        struct pod_run run = { .uid = r->uid,
                               .namespace_ = r->namespace_,
                               .name = r->name,
                               .host_network = w->object && worker_pod(w)->spec.host_network };
        for (size_t k = 0; k < 2 * r->containers_len; k++) {
            run.container = k % 2 ? r->containers[k / 2].previous : r->containers[k / 2].current;
            run.is_in_use = k % 2 == 0 && !phase_is_terminal(r->phase);
            if (run.container->state != RT_CONTAINER_NONE)
                fn(user, &run);
        }
    }
}

void pods_adopt(struct pods *p, const char *uid, const char *namespace_, const char *name)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w)
        worker_name(w, namespace_, name);
    else if (!p->stopped)
        worker_dirty(worker_add(p, uid, namespace_, name));
}

void pods_adopt_users(struct pods *p, const char *uid, const struct rt_ids *users)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w && users->len && !w->record->users.len)
        note_users(w->record, users);
}

/* ---- where a pod's files lie ---- */

const char *path_of_termination_log(const struct pods *p, const char *uid, const char *container, uint32_t attempt,
                                    struct arena *arena)
{
    return arena_printf(arena, "%s/pods/%s/containers/%s/%u", p->settings->root_dir, uid, container, attempt);
}

const char *path_of_logs(const struct pods *p, const char *namespace_, const char *name, const char *uid,
                         struct arena *arena)
{
    return arena_printf(arena, "%s/%s_%s_%s", p->settings->logs_dir, namespace_, name, uid);
}

const char *path_of_log_link(const struct pods *p, const char *namespace_, const char *name, const char *container,
                             const char *id, struct arena *arena)
{
    if (!p->settings->links_dir)
        return NULL;
    return arena_printf(arena, "%s/%s_%s_%s-%s.log", p->settings->links_dir, name, namespace_, container, id);
}
