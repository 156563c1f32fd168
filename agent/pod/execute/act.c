/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Doing what a plan says: act_start() at the end of this file begins each action, act_end() notes its result.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "decide/storage.h"
#include "translate.h"
#include "worker.h"

enum { OWNERSHIP_SLOW_MS = 30000, RETRY_MS = 1000, FORGET_RETRY_MAX_MS = 60000 };

/* ---- calls ---- */

struct pod_call *call_new(struct pod_worker *w, enum pod_act act, const struct pod_action *a)
{
    struct pod_call *c = NEW(struct pod_call);
    c->all = w->all;
    c->worker = w;
    c->object = w->object ? k8s_object_ref(w->object) : NULL;
    c->act = act;
    c->asked_boot_ns = clock_boot_ns();
    if (a) {
        c->container = xstrdup(a->container);
        c->id = xstrdup(a->id);
        c->attempt = a->attempt;
    }
    list_push_back(&w->calls, &c->node);
    return c;
}

void call_free(struct pod_call *c)
{
    list_remove(&c->node);
    if (c->grace.loop)
        loop_timer_stop(&c->grace);
    k8s_object_unref(c->object);
    arena_unref(c->arena);
    rt_container_unref(c->ended);
    rt_container_unref(c->removed);
    free(c->container);
    free(c->id);
    free(c);
}

bool call_retry(struct pod_call *c, int64_t max_ms, void (*fn)(struct loop_timer *t))
{
    if (!c->worker || (clock_boot_ns() - c->asked_boot_ns) / NS_PER_MS >= max_ms)
        return false;
    loop_timer_init(&c->grace, c->all->ports->loop, "retry of a pod's file operation", fn);
    loop_timer_start(&c->grace, RETRY_MS);
    return true;
}

/* ---- ends ---- */

/* The runtime has answered, though a hook may follow. */
static void note_answer(struct pod_call *call, const struct err *err)
{
    static const char *const names[] = {
        [ACT_IMAGE_CHECK] = "image_status",          [ACT_IMAGE_PULL] = "pull_image",
        [ACT_CONTAINER_CREATE] = "create_container", [ACT_CONTAINER_START] = "start_container",
        [ACT_CONTAINER_STOP] = "stop_container",     [ACT_CONTAINER_REMOVE] = "remove_container",
        [ACT_SANDBOX_CREATE] = "run_podsandbox",     [ACT_SANDBOX_STOP] = "stop_podsandbox",
        [ACT_SANDBOX_REMOVE] = "remove_podsandbox",
    };
    int64_t asked_ns = TAKE(call->asked_boot_ns, 0);
    const char *name = call->act < ARRAY_LEN(names) ? names[call->act] : NULL;
    if (asked_ns && name)
        rt_call_note(name, clock_boot_ns() - asked_ns, err && err->code);
}

/* A pod's first start fails as a whole, and once, whichever step does. */
static void count_users(struct pod_worker *w, const struct pod_call *call, const struct err *err)
{
    const struct container_record *c = call->container ? pod_record_container(w->record, call->container) : NULL;
    bool starts = call->act == ACT_IMAGE_PULL || call->act == ACT_CONTAINER_CREATE || call->act == ACT_CONTAINER_START;
    bool first = call->act == ACT_SANDBOX_CREATE || (starts && c && c->next_attempt <= 1);
    if (!first || !err || w->users_failed || !w->object || !pod_has_own_users(worker_pod(w)))
        return;
    w->users_failed = true;
    w->all->starts.with_users_failed++;
}

static void remove_dropped_run(struct pod_call *call);

void act_end(struct pod_call *call, const struct err *err, const struct rt_image *image)
{
    struct pod_worker *w = call->worker;
    note_answer(call, err);
    if (w && !err && call->act == ACT_CONTAINER_CREATE && call->removed)
        remove_dropped_run(call);
    if (w) {
        struct now now = clock_now();
        AUTO(arena_unref) struct arena *arena = arena_new(MIB);
        struct pod_events events = { .arena = arena };
        struct pod_result result = {
            .act = call->act,
            .container = call->container,
            .code = err ? err->code : 0,
            .reason = err ? err->reason : NULL,
            .message = err ? err->msg : NULL,
            .reported = call->reported,
            .image_id = image ? image->id : NULL,
            .image_ref = image ? call_image_ref(call, image) : NULL,
            .image_bytes = image ? image->size_bytes : 0,
        };
        if (call->act == ACT_CONTAINER_START)
            (*(err ? &w->all->starts.failed : &w->all->starts.good))++;
        count_users(w, call, err);
        note_end(w->record, worker_pod(w), &result, &w->all->settings->policy, &now, &events);
        report_events(w, &events);
        pod_events_done(&events);
        log_debug("pod", err ? "action failed" : "action done", "pod=%s/%s action=%s container=%s error=" LOG_Q,
                  w->record->namespace_, w->record->name, act_name(call->act), str_or(call->container, ""),
                  LOG_QUOTE(err ? err->msg : ""));
        worker_dirty(w);
    }
    call_free(call);
}

void act_end_kept(struct pod_call *call)
{
    act_end(call, call->err.code ? &call->err : NULL, NULL);
}

void act_on_answer(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    (void)result;
    call->op = NULL;
    act_end(call, err, NULL);
}

static void keep_error(struct pod_call *call, const struct err *err)
{
    call->op = NULL;
    err_copy(&call->err, err);
}

static void act_on_done(void *user, const struct err *err)
{
    act_end(user, err, NULL);
}

/* ---- containers ---- */

/* The link serves only log collectors, so the container runs without it. A transient error is retried as long as the
 * container exists. */
static void link_log(struct loop_timer *t)
{
    struct pod_call *call = container_of(t, struct pod_call, grace);
    const struct pod_worker *w = call->worker;
    const struct rt_container *c = w ? observe_find(w, call->id) : NULL;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const char *link = c ? path_of_log_link(w->all, w->record->namespace_, w->record->name, c->name, c->id, arena)
                         : NULL;
    const int r = link && c->log_path ? pod_files_link(c->log_path, link, &call->err) : 0;
    if (r < 0 && !TAKE(call->reported, true))
        log_warn("pod", "cannot create the link for log collectors", "error=" LOG_Q, LOG_QUOTE(call->err.msg));
    if (!errno_is_transient(r) || !call_retry(call, INT64_MAX, link_log))
        call_free(call);
}

/* What the runtime has counts, not what it has answered. */
static void act_end_start(struct pod_call *call)
{
    const struct rt_container *c = call->worker ? observe_find(call->worker, call->id) : NULL;
    if (c && c->started_wall_ns)
        err_clear(&call->err);
    if (c && !call->err.code)
        link_log(&call_new(call->worker, ACT_NONE, &(struct pod_action){ .id = call->id })->grace);
    act_end_kept(call);
}

/* A stop that says it is done while the container runs on is a failure: else it would be asked for again at once. */
static void on_stopped(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    const struct rt_container *c = call->worker ? observe_find(call->worker, call->id) : NULL;
    (void)result;
    keep_error(call, err);
    if (!err && c && c->state == RT_CONTAINER_RUNNING)
        (void)err_set(&call->err, -EBUSY, "container %s is still running after it was stopped", call->container);
    act_end_kept(call);
}

static void act_stop_now(struct pod_call *call, int64_t grace_ms)
{
    struct rt_containers *containers = call->all->ports->runtime->containers;
    call->asked_boot_ns = clock_boot_ns();
    effect("container stop");
    call->op =
        containers->ops->stop(containers, call->id, grace_ms, &(struct rt_call){ .done = on_stopped, .user = call });
}

static void act_end_leaving(struct pod_call *call, int64_t grace_ms)
{
    (void)grace_ms;
    act_end(call, NULL, NULL);
}

static void act_on_started(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    (void)result;
    keep_error(call, err && err->code != -EALREADY ? err : NULL);
    note_answer(call, &call->err);
    call->reported = !err;
    if (!err)
        hook_say(call, WORD_STARTED);
    if (err || !hook_after_start(call, act_end_start, act_stop_now))
        act_end_start(call);
}

/* The log of the current and of the previous run can still be requested. */
static bool keeps_log(const struct pod_worker *w, const struct rt_container *c)
{
    const struct pod_record *r = w->record;
    const struct container_record *rec = pod_record_container(r, c->name);
    if (r->stop == STOP_EVICTED && w->all->settings->policy.disk_is_short)
        return false; /* The logs count as the pod's disk usage, so its eviction must free them. */
    return rec && (c->attempt == rec->current->attempt || c->attempt == rec->previous->attempt);
}

/* Returns only an error that is worth a retry. id may be NULL. */
static int unlink_log(struct pod_call *call, const char *container, const char *id)
{
    const struct pod_record *r = call->worker->record;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const char *link = id ? path_of_log_link(call->all, r->namespace_, r->name, container, id, arena) : NULL;
    const int code = link ? pod_files_unlink(link, &call->err) : 0;
    return errno_is_transient(code) ? code : 0;
}

static void remove_files_of(struct pod_call *call, const struct rt_container *c)
{
    const struct pod_record *r = call->worker->record;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    /* What is kept for people must not cost a pod its life. */
    const struct pod_settings *s = call->all->settings;
    bool room = !s->policy.disk_is_short && !(call->worker->object && storage_is_limited(worker_pod(call->worker)));
    if (c->log_path)
        pod_files_prune_logs(call->all->ports->files, c->log_path, room ? s->old_logs_bytes : 0);
    /* A file that stays goes with the pod's directory. */
    (void)pod_files_unlink(path_of_termination_log(call->all, r->uid, c->name, c->attempt, arena), NULL);
}

/* A new run pushes the previous one out of the record. If the runtime no longer has that one, as after a reboot, no
 * removal will take its log and its link along. Returns NULL if there is no such run. */
static const struct rt_container *run_to_drop(const struct pod_worker *w, const char *container)
{
    const struct container_record *rec = pod_record_container(w->record, container);
    const struct rt_container *run = rec && rec->current->state == RT_CONTAINER_EXITED ? rec->previous : NULL;
    return run && run->id && run->name && !observe_find(w, run->id) ? run : NULL;
}

static void remove_dropped_run(struct pod_call *call)
{
    (void)unlink_log(call, call->removed->name, call->removed->id); /* A link that stays is collected at a start. */
    remove_files_of(call, call->removed);
}

static void act_on_removed(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    (void)result;
    call->op = NULL;
    if (call->worker && !err && call->removed && !keeps_log(call->worker, call->removed))
        remove_files_of(call, call->removed);
    act_end(call, err, NULL);
}

/* The link is removed first, because nothing names it once the container has gone. */
static void remove_container(struct pod_call *call)
{
    struct rt_containers *containers = call->all->ports->runtime->containers;
    const struct rt_container *c = call->removed = rt_container_ref(observe_find(call->worker, call->id));
    if (c && !keeps_log(call->worker, c) && unlink_log(call, c->name, c->id) < 0) {
        act_end_kept(call);
        return;
    }
    effect("container remove");
    call->op = containers->ops->remove(containers, call->id, &(struct rt_call){ .done = act_on_removed, .user = call });
}

/* ---- volumes ---- */

static void on_ownership_slow(struct loop_timer *t)
{
    struct pod_call *call = container_of(t, struct pod_call, grace);
    if (!call->worker)
        return;
    int64_t left_ms = OWNERSHIP_SLOW_MS - pod_volumes_owning_ms(call->all->ports->volumes, call->worker->record->uid);
    if (left_ms > 0) /* a disk was checked or formatted first */
        loop_timer_start(t, left_ms);
    else
        report_warning(call->worker, WORD_OWNERSHIP_SLOW, pod_volume_to_own(K8S_OBJECT_AS(call->object, k8s_pod)));
}

/* The owner of a PersistentVolume may have corrected it since it was read. */
static void on_volumes_prepared(void *user, const struct err *err)
{
    struct pod_call *call = user;
    struct pod_refs *refs = call->all->ports->refs;
    if (call->worker && err && err->code != -ECANCELED && refs->ops->reread_claims)
        refs->ops->reread_claims(refs, call->worker->record->uid);
    act_on_done(call, err);
}

static void prepare_volumes(struct pod_call *call, bool tokens_follow)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct pod_refs *refs = call->all->ports->refs;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    references_of_volumes(&want, pod);
    for (size_t i = want.len; tokens_follow && i-- > 0;)
        if (want.items[i].kind == REFERENCE_TOKEN)
            want.items[i] = want.items[--want.len];
    if (refs->ops->get(refs, call->object, &want, &set, &call->err) < 0) {
        (void)err_reason_default(&call->err, "FailedMount");
        act_end(call, &call->err, NULL);
        return;
    }
    if (pod_volume_to_own(pod)) {
        loop_timer_init(&call->grace, call->all->ports->loop, "ownership of volumes", on_ownership_slow);
        loop_timer_start(&call->grace, OWNERSHIP_SLOW_MS);
    }
    pod_volumes_prepare(call->all->ports->volumes, call->object, &set, tokens_follow, on_volumes_prepared, call);
}

/* The objects are requested for each volume separately, so that an unavailable one holds back only its own volume. */
static void refresh_volumes(struct pod_call *call)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct pod_refs *refs = call->all->ports->refs;
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    char **names = strv_new();
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        AUTO(references_done) struct references want = { .len = 0 };
        struct err ignored = ERR_INIT;
        references_of_volume(&want, v);
        if (pod_refreshes_volume(pod, call->worker->record, v) &&
            refs->ops->get(refs, call->object, &want, &set, &ignored) == 0)
            strv_push(&names, v->name);
    }
    pod_volumes_refresh(call->all->ports->volumes, call->object, &set, names, act_on_done, call);
}

static void start_volume_action(struct pod_call *call)
{
    if (call->act == ACT_VOLUMES_TEARDOWN) {
        effect("volumes teardown");
        pod_volumes_teardown(call->all->ports->volumes, call->worker->record->uid, act_on_done, call);
    } else if (call->act == ACT_VOLUMES_REFRESH) {
        refresh_volumes(call);
    } else {
        prepare_volumes(call, call->act == ACT_VOLUMES_LAY);
    }
}

/* ---- the end of a pod ---- */

static void forget_pod(struct loop_timer *t);

/* The record goes last: as long as it is there, the next start finds what is left. */
static void on_logs_removed(void *user, const struct err *err)
{
    struct pod_call *call = user;
    struct pod_worker *w = call->worker;
    if (err && errno_is_transient(err->code) && call_retry(call, FORGET_RETRY_MAX_MS, forget_pod))
        return;
    if (w && err)
        log_warn("pod", "cannot remove the pod's logs, ignoring", "pod=%s/%s error=" LOG_Q, w->record->namespace_,
                 w->record->name, LOG_QUOTE(err->msg));
    if (w) {
        effect("pod forget");
        pod_store_remove(call->all->ports->store, w->record->uid);
        worker_free(w);
    }
    call_free(call);
}

static void forget_pod(struct loop_timer *t)
{
    struct pod_call *call = container_of(t, struct pod_call, grace);
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    bool failed = false;
    if (!call->worker) {
        call_free(call);
        return;
    }
    const struct pod_record *r = call->worker->record;
    call->worker->forgotten = true;
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct container_record *c = &r->containers[i];
        failed |= unlink_log(call, c->name, c->current->id) < 0 || unlink_log(call, c->name, c->previous->id) < 0;
    }
    if (failed && call_retry(call, FORGET_RETRY_MAX_MS, forget_pod))
        return;
    const struct pod_ports *ports = call->all->ports;
    const char *logs = path_of_logs(call->all, r->namespace_, r->name, r->uid, arena);
    if (ports->log_retention)
        ports->log_retention->add(ports->log_retention, logs, on_logs_removed, call);
    else
        pod_files_remove_tree(ports->files, logs, on_logs_removed, call);
}

/* ---- all of them ---- */

void act_start(struct pod_worker *w, const struct pod_action *a)
{
    const struct pod_ports *ports = w->all->ports;
    struct rt_containers *containers = ports->runtime->containers;
    struct rt_sandboxes *sandboxes = ports->runtime->sandboxes;
    struct pod_call *call = call_new(w, a->act, a);
    const struct rt_call answer = { .done = act_on_answer, .user = call };
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    log_debug("pod", "action", "pod=%s/%s action=%s container=%s", w->record->namespace_, w->record->name,
              act_name(a->act), str_or(a->container, ""));
    switch (a->act) {
    case ACT_IMAGE_CHECK:
        check_pod_image(call);
        break;
    case ACT_IMAGE_PULL:
        pull_pod_image(call);
        break;
    case ACT_CONTAINER_CREATE:
        call->removed = rt_container_ref(run_to_drop(w, a->container));
        create_container(call);
        break;
    case ACT_CONTAINER_START:
        effect("container start");
        call->op = containers->ops->start(containers, a->id, &(struct rt_call){ .done = act_on_started, .user = call });
        break;
    case ACT_CONTAINER_LEAVE:
        hook_then_stop(call, a->grace_ms, act_end_leaving);
        break;
    case ACT_CONTAINER_STOP:
        hook_then_stop(call, a->grace_ms, act_stop_now);
        break;
    case ACT_CONTAINER_REMOVE:
        remove_container(call);
        break;
    case ACT_SANDBOX_CREATE:
        w->users_failed = false;
        w->all->starts.with_users += pod_has_own_users(worker_pod(w));
        create_sandbox(call);
        break;
    case ACT_SANDBOX_STOP:
        effect("sandbox stop");
        call->op = sandboxes->ops->stop(sandboxes, a->id, &answer);
        break;
    case ACT_SANDBOX_REMOVE:
        effect("sandbox remove");
        call->op = sandboxes->ops->remove(sandboxes, a->id, &answer);
        break;
    case ACT_RESIZE:
        resize_start(call);
        break;
    case ACT_VOLUMES_LAY:
    case ACT_VOLUMES_PREPARE:
    case ACT_VOLUMES_REFRESH:
    case ACT_VOLUMES_TEARDOWN:
        start_volume_action(call);
        break;
    case ACT_REMAINS_REMOVE:
        ports->refs->ops->release(ports->refs, w->record->uid); /* as in the kubelet's SyncTerminatedPod */
        pod_store_remove_refs(ports->store, w->record->uid);
        effect("pod folder remove");
        pod_files_remove_tree(ports->files,
                              arena_printf(arena, "%s/pods/%s", w->all->settings->root_dir, w->record->uid),
                              act_on_done, call);
        break;
    case ACT_API_DELETE:
        /* It has gone when its source says so, also if it is not found: an API server that has just started finds no
         * pods to delete for a moment. */
        effect("pod delete");
        worker_cluster(w)->ops->remove(worker_cluster(w), call->object, act_on_done, call);
        break;
    case ACT_FORGET:
        forget_pod(&call->grace);
        break;
    default:
        break;
    }
}

void act_cancel_starts(struct pod_worker *w)
{
    struct pod_call *call;
    list_each(call, &w->calls, struct pod_call, node) {
        if (call->op && (call->act == ACT_IMAGE_PULL || call->act == ACT_IMAGE_CHECK || rt_op_is_waiting(call->op)))
            rt_op_cancel(call->op);
        if (call->act == ACT_CONTAINER_START)
            hook_cancel(call);
    }
    const enum pod_act volumes = w->record->live.in_flight[LANE_VOLUMES];
    if (volumes == ACT_VOLUMES_LAY || volumes == ACT_VOLUMES_PREPARE)
        pod_volumes_cancel(w->all->ports->volumes, w->record->uid);
}
