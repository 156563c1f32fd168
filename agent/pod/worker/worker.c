/* SPDX-License-Identifier: Apache-2.0 */
/* worker.c - the lifetime of a pod's worker, and the indexes by which it is found. */
#include "worker/worker.h"

#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "worker/network_policy.h"
#include "worker/observe.h"
#include "worker/pinning.h"
#include "worker/qos_cgroups.h"
#include "worker/report.h"
#include "worker/sleep.h"
#include "worker/task.h"

/* ---- The index of names ---- */

static char *name_key(const char *namespace_, const char *name)
{
    return xasprintf("%s/%s", str_or(namespace_, ""), str_or(name, ""));
}

/* A pod without a name is not indexed: it cannot be looked up, and all such pods would form one chain. */
static void name_link(struct pod_worker *w)
{
    AUTO(free) char *key = name_key(w->record->namespace_, w->record->name);

    if (!str_empty(w->record->name))
        w->same_name = map_put(&w->pods->by_name, key, w);
}

static void name_unlink(struct pod_worker *w)
{
    AUTO(free) char *key = name_key(w->record->namespace_, w->record->name);
    struct pod_worker *first = map_get(&w->pods->by_name, key), **link = &first;

    while (*link && *link != w)
        link = &(*link)->same_name;
    if (*link)
        *link = TAKE_PTR(w->same_name);
    if (first)
        (void)map_put(&w->pods->by_name, key, first);
    else
        (void)map_remove(&w->pods->by_name, key);
}

void worker_set_name(struct pod_worker *w, const char *namespace_, const char *name)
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

struct pod_worker *worker_get_by_name(const struct pods *p, const char *namespace_, const char *name)
{
    AUTO(free) char *key = name_key(namespace_, name);
    struct pod_worker *found = NULL;

    for (struct pod_worker *w = map_get(&p->by_name, key); w; w = w->same_name) /* newest first */
        if (!found || !found->in_source)
            found = w;
    return found;
}

/* ---- The other indexes ---- */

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

static bool waits_for_resources(const struct pod_worker *w)
{
    if (w->desired)
        return true; /* a resize */
    return w->admission.arrival_boot_ns && w->in_source && w->record->verdict == VERDICT_NONE;
}

void worker_index(struct pod_worker *w, bool is_finished)
{
    const uint64_t tenant = is_finished ? 0 : subject_of(str_or(w->record->namespace_, ""));

    subject_set_tenant(subject_of(w->record->uid), tenant);
    if (is_finished)
        (void)map_remove(&w->pods->active, w->record->uid);
    else
        (void)map_put(&w->pods->active, w->record->uid, w);
    if (is_finished || !waits_for_resources(w))
        list_remove(&w->waiting);
    else if (!list_linked(&w->waiting))
        list_push_back(&w->pods->waiting, &w->waiting);
}

/* ---- Scheduling of passes ---- */

void worker_dirty(struct pod_worker *w)
{
    if (w->pods->is_stopped || list_linked(&w->dirty))
        return;
    list_push_back(&w->pods->dirty, &w->dirty);
    loop_defer_start(&w->pods->round);
}

/* New pods come first. Resizes are ordered by priority, then by QoS class, then by the time of waiting. */
static int compare_importance(const void *a, const void *b)
{
    const struct pod_worker *x = *(struct pod_worker *const *)a, *y = *(struct pod_worker *const *)b;
    const struct k8s_pod *p = worker_pod(x), *q = worker_pod(y);

    if (!x->desired != !y->desired)
        return x->desired ? 1 : -1;
    if (!x->desired)
        return ledger_compare_queued(p, q);
    if (p->spec.priority.value != q->spec.priority.value)
        return p->spec.priority.value > q->spec.priority.value ? -1 : 1;
    if (pod_qos(p) != pod_qos(q))
        return pod_qos(p) < pod_qos(q) ? -1 : 1;
    return (x->desired_since_boot_ns > y->desired_since_boot_ns) -
           (x->desired_since_boot_ns < y->desired_since_boot_ns);
}

void pods_wake_waiting(struct pods *p)
{
    AUTO(free) struct pod_worker **waiting = xcalloc(list_len(&p->waiting) + 1, sizeof(struct pod_worker *));
    size_t len = 0;
    struct pod_worker *w;

    list_each(w, &p->waiting, struct pod_worker, waiting)
        if (waits_for_resources(w))
            waiting[len++] = w;
    qsort(waiting, len, sizeof(struct pod_worker *), compare_importance);
    for (size_t i = 0; i < len; i++)
        worker_dirty(waiting[i]);
}

/* ---- Lifetime ---- */

static void on_wake(struct loop_timer *t)
{
    worker_dirty(container_of(t, struct pod_worker, wake));
}

struct pod_worker *worker_new(struct pods *p, struct pod_record *record)
{
    struct pod_worker *w = NEW(struct pod_worker);

    w->pods = p;
    w->record = record;
    list_init(&w->tasks);
    list_init(&w->dirty);
    list_init(&w->waiting);
    loop_timer_init(&w->wake, p->providers->loop, "pod", on_wake);
    worker_status_init(w);
    (void)map_put(&p->workers, record->uid, w);
    name_link(w);
    worker_index(w, false);
    return w;
}

void worker_free(struct pod_worker *w)
{
    struct pods *p = w->pods;
    AUTO(pod_record_free) struct pod_record *record = w->record;

    worker_detach_tasks(w);
    if (w->has_probes && !p->is_stopped)
        probes_set(p->providers->probes, w->object, NULL, 0);
    p->providers->refs->ops->release(p->providers->refs, record->uid);
    if (!p->is_stopped)
        pods_liveness_changed(p);
    worker_forget_network(w);
    worker_exits_done(w);
    (void)map_remove(&p->workers, record->uid);
    name_unlink(w);
    worker_index(w, true);
    qos_cgroups_set_share(w, NULL);
    list_remove(&w->dirty);
    loop_timer_stop(&w->wake);
    worker_status_done(w);
    k8s_object_unref(w->object);
    k8s_object_unref(w->desired);
    free(w->checkpoint.error);
    worker_free_sleep(w);
    free(w->waits_for);
    pod_timeline_done(&w->timeline);
    free(w);
    pods_wake_waiting(p);
    qos_cgroups_update(p);
    pods_notify_change(p, record->uid);
    if (p->on_gone && !p->is_stopped)
        p->on_gone(p->gone_user, record->uid, record->namespace_, record->name);
}

void pods_notify_change(const struct pods *p, const char *uid)
{
    if (p->on_changed && !p->is_stopped)
        p->on_changed(p->changed_user, uid);
}
