/* SPDX-License-Identifier: Apache-2.0 */
/*
 * volumes.c - the node's CSI volumes and the pods that have them.
 *
 * Any change to a volume triggers a pass, which asks plan.c for the next operation and starts it. A volume exists, and
 * is in volumesInUse, for as long as it has a path.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/state_file.h"
#include "base/str.h"
#include "csi_private.h"
#include "events/events.h"

#define NAME_PREFIX "kubernetes.io/csi/"

enum { SCAN_RETRY_MS = 1000, REGISTRATION_MS = 30 * 1000, NEW_VOLUME_MS = 15 * 1000 };

static void notify_in_use(const struct csi *c)
{
    if (c->opts.in_use_changed)
        c->opts.in_use_changed(c->opts.user);
}

static void notify_retry(const struct csi_pod *pod)
{
    if (pod->csi->opts.retry && pod->goal == CSI_KEEP)
        pod->csi->opts.retry(pod->csi->opts.user, pod->uid);
}

static void csi_pod_free(struct csi_pod *pod)
{
    (void)map_remove(&pod->csi->pods, pod->uid);
    loop_defer_stop(&pod->check);
    free(pod->uid);
    free(pod);
}

/* A set-up waits for the results of all its volumes, unless it is detached. A teardown ends at its first error. */
static void csi_pod_on_check(struct loop_defer *d)
{
    struct csi_pod *pod = container_of(d, struct csi_pod, check);
    const struct csi_pod ended = *pod;
    struct csi_mount *t;

    if (pod->has_news && pod->goal == CSI_KEEP) {
        pod->has_news = false;
        notify_retry(pod);
    }
    list_each(t, &pod->targets, struct csi_mount, pod_node) {
        if (pod->goal == CSI_SET_UP && t->path.goal == CSI_SET_UP && !pod->is_detached)
            return;
        if (pod->goal != CSI_SET_UP && !pod->err.code)
            return;
    }
    if (list_empty(&pod->targets)) {
        notify_retry(pod); /* A teardown has succeeded after its error was reported. */
        csi_pod_free(pod);
    } else {
        pod->goal = CSI_KEEP;
        err_clear(&pod->err);
    }
    if (ended.goal != CSI_KEEP)
        ended.done(ended.user, ended.err.code ? &ended.err : NULL);
}

static struct csi_pod *csi_pod_get(struct csi *c, const char *uid)
{
    struct csi_pod *pod = map_get(&c->pods, uid);

    if (pod)
        return pod;
    pod = NEW(struct csi_pod);
    *pod = (struct csi_pod){ .csi = c, .uid = xstrdup(uid) };
    list_init(&pod->targets);
    loop_defer_init(&pod->check, c->opts.loop, "csi pod", csi_pod_on_check);
    (void)map_put(&c->pods, uid, pod);
    return pod;
}

struct csi_mount *csi_find_target(const struct csi *c, const char *uid, const char *path, const char *name)
{
    const struct csi_pod *pod = map_get(&c->pods, uid);
    struct csi_mount *t;

    if (!pod)
        return NULL;
    list_each(t, &pod->targets, struct csi_mount, pod_node) {
        if (path ? str_eq(t->record.path, path) : strv_has(t->names, name))
            return t;
    }
    return NULL;
}

static bool has_paths(const struct csi_node_volume *v)
{
    return !list_empty(&v->state.targets) || !list_empty(&v->state.stagings);
}

static bool is_operated_on(const struct csi_mount *m)
{
    const struct csi_operation *op = m->volume->operation;

    return op && (op->mount == m || op->target == m);
}

static void mount_assign(struct csi_mount *m, struct csi_node_volume *v) /* v is NULL if the path has been removed. */
{
    struct csi_node_volume *old = m->volume;

    m->volume = v;
    list_remove(&m->path.node);
    if (v) {
        list_push_back(m->owner ? &v->state.targets : &v->state.stagings, &m->path.node);
        pass_schedule(&v->pass);
        v->csi->may_identify = true;
    }
    /* The unidentified paths have held back the release of all other volumes. */
    if (old && old == old->csi->unidentified && list_empty(m->owner ? &old->state.targets : &old->state.stagings))
        csi_wake(old->csi);
}

static struct csi_mount *mount_new(struct csi_node_volume *v, const struct csi_record *record, struct arena *arena,
                                   enum csi_state state)
{
    struct csi_mount *m = NEW(struct csi_mount);

    *m = (struct csi_mount){ .path.state = state, .record = *record, .arena = arena_ref(arena), .names = strv_new() };
    m->group_proofs = strv_new();
    m->owner = record->pod_uid ? csi_pod_get(v->csi, record->pod_uid) : NULL;
    if (m->owner)
        list_push_back(&m->owner->targets, &m->pod_node);
    list_push_back(&v->csi->mounts, &m->node);
    mount_assign(m, v);
    return m;
}

static void mount_free(struct csi_mount *m)
{
    if (m->owner)
        loop_defer_start(&m->owner->check);
    mount_assign(m, NULL);
    list_remove(&m->node);
    list_remove(&m->pod_node);
    k8s_object_unref(m->pod);
    k8s_object_unref(m->persistent);
    strv_free(m->names);
    strv_free(m->group_proofs);
    free(m->tokens.json);
    arena_unref(m->arena);
    free(m);
}

/* ---- reconciliation ---- */

static void identify_paths(struct csi *c);
static struct csi_node_volume *node_volume_get(struct csi *c, const struct csi_data *data);

static bool needs_attach(const struct csi_node_volume *v)
{
    const struct k8s_csi_driver_spec *driver = csi_driver_spec(v->csi, v->driver);

    return !v->is_inline && (!driver->attach_required.has || driver->attach_required.value);
}

/* A kubelet takes seconds to mount an attached volume, and gives up the attachment of one that it has not mounted. */
static bool is_new(const struct csi_node_volume *v)
{
    return clock_boot_ms() < v->new_until_ms;
}

static struct csi_action plan_node_volume(const struct csi_node_volume *v)
{
    const struct csi *c = v->csi;
    struct csi_facts f = { .now_ms = clock_boot_ms(),
                           .registration_ms = c->registration_ms,
                           .lacks_driver = !v->driver || !c->opts.client,
                           .may_unstage = c->pods_known && list_empty(&c->unidentified->state.targets) };

    if (!v->driver && c->opts.client && !c->node_in_use) /* The Node may still identify its paths. */
        return (struct csi_action){ .wake_ms = CSI_NEVER };
    if (!c->opts.client && !v->is_ours) /* A reset spares the volumes of a kubelet. */
        f.may_unstage = false;
    if (f.lacks_driver)
        return csi_plan(&v->state, &f);
    f.knows_drivers = k8s_watch_listed(&c->objects);
    f.is_registered = csi_driver_find(c, v->driver);
    f.needs_attach = needs_attach(v);
    f.needs_republish = csi_driver_spec(c, v->driver)->requires_republish.value;
    f.takes_label = csi_driver_spec(c, v->driver)->se_linux_mount.value;
    f.is_attached = v->is_reported && strv_has(c->node_in_use, v->name) && strv_has(c->node_attached, v->name);
    return csi_plan(&v->state, &f);
}

static void drop_released_paths(struct csi_node_volume *v)
{
    struct csi_mount *m;
    bool has_dropped = false;

    list_each(m, &v->state.targets, struct csi_mount, path.node) {
        if (m->path.goal == CSI_TEAR_DOWN && m->path.state == CSI_ABSENT && !is_operated_on(m)) {
            mount_free(m);
            v->is_ours = true;
            has_dropped = true;
        }
    }
    if (has_dropped) {
        list_each(m, &v->state.targets, struct csi_mount, path.node) {
            const bool awaits_other_label = m->path.state == CSI_ABSENT && !str_eq(m->path.label, v->state.label);

            if (m->path.is_exclusive || awaits_other_label)
                notify_retry(m->owner);
        }
    }
    list_each(m, &v->state.stagings, struct csi_mount, path.node) {
        if (m->path.state == CSI_ABSENT && list_empty(&v->state.targets) && !is_operated_on(m))
            mount_free(m);
    }
}

static void node_volume_free(struct csi_node_volume *v)
{
    (void)map_remove(&v->csi->volumes, v->name);
    pass_stop(&v->pass);
    k8s_object_unref(v->attachment);
    if (!v->is_inline)
        notify_in_use(v->csi);
    free(v->name);
    free(v->driver);
    free(v->id);
    free(v->state.label);
    free(v);
}

static void node_volume_on_pass(struct pass *pass)
{
    struct csi_node_volume *v = container_of(pass, struct csi_node_volume, pass);
    struct csi_operation *op = v->operation;

    if (v->csi->is_stopped)
        return;
    identify_paths(v->csi);
    if (op && !op->is_committed) {
        const struct csi_action now = plan_node_volume(v);
        if (now.op != op->action.op || now.path != op->action.path || now.target != op->action.target)
            csi_operation_abandon(op);
    }
    drop_released_paths(v);
    if (!has_paths(v) && v->driver) {
        node_volume_free(v);
        return;
    }
    const struct csi_action action = plan_node_volume(v);
    if (action.wake_ms != CSI_NEVER)
        pass_schedule_at(&v->pass, action.wake_ms);
    if (v->operation)
        return;
    if (action.op == CSI_NONE || action.op == CSI_GET_STATS)
        v->state.has_capabilities = v->state.has_attachment = false;
    if (action.op != CSI_NONE)
        csi_operation_start(v, &action);
}

static void report_failed_refresh(const struct csi_operation *op)
{
    const struct k8s_object_meta *pod = k8s_object_metadata(op->target->pod);
    const struct k8s_object_reference about = { "Pod", pod->namespace, pod->name, pod->uid, .api_version = "v1" };
    const char *reason = op->action.op == CSI_EXPAND ? "VolumeResizeFailed" : op->err.reason;

    events_record(op->volume->csi->opts.events, &about, EVENT_WARNING, reason, "%s", op->err.msg);
}

/* Each NodePublishVolume may bring new files, which then need the pod's fsGroup. */
static void count_publication(const struct csi_operation *op)
{
    struct csi_mount *t = op->target;
    const struct k8s_pod_security_context *psc = K8S_OBJECT_AS(t->pod, k8s_pod)->spec.security_context;
    const bool is_first = t->path.state != CSI_MOUNTED && t->publication.number == 0;

    if (!t->needs_fs_group || !psc || !psc->fs_group.has)
        return;
    t->publication.number++;
    if (is_first && !t->record.source)
        t->publication.kind = VOLUME_NEW_MOUNT;
    else if (is_first && !csi_operation_driver(op)->requires_republish.value)
        t->publication.kind = VOLUME_OLD_MOUNT;
    else
        t->publication.kind = VOLUME_REPUBLISHED;
    if (t->path.goal != CSI_KEEP)
        return;
    t->owner->has_news = true;
    loop_defer_start(&t->owner->check);
}

void csi_volume_on_outcome(const struct csi_operation *op)
{
    struct csi_node_volume *v = op->volume;
    struct csi_mount *m = op->target ? op->target : op->mount;
    const bool fails_request = op->target ? m->path.goal == CSI_SET_UP && op->action.op != CSI_EXPAND
                                          : m->path.goal == CSI_TEAR_DOWN;
    const struct csi_outcome outcome = { op->err.code != 0, op->code, clock_boot_ms(), backoff_chance(m->record.path) };

    if (op->err.code && fails_request && op->target)
        m->set_up_err = op->err;
    if (op->err.code && fails_request && m->owner->goal == m->path.goal && !m->owner->err.code)
        m->owner->err = op->err;
    if (op->err.code && !op->target) {
        v->csi->release_err = op->err;
        v->csi->may_identify = true; /* The path could not be identified during its operation. */
    }
    if (op->err.code && op->action.op != CSI_GET_STATS && !(op->target && fails_request))
        log_warn("csi", op->target ? "cannot refresh a volume, retrying" : "cannot release a volume, retrying",
                 "path=" LOG_Q " error=" LOG_Q, LOG_QUOTE(m->record.path), LOG_QUOTE(op->err.msg));
    if (!op->err.code && op->action.op == CSI_UNMOUNT && v->csi->opts.client && m->record.source)
        log_warn("csi", "unmounted a volume whose driver is unknown", "path=" LOG_Q, LOG_QUOTE(m->record.path));
    if (op->err.code && op->target && op->action.op != CSI_GET_STATS && m->path.state == CSI_MOUNTED)
        report_failed_refresh(op);
    if (!op->err.code && op->target && op->action.op == CSI_PUBLISH)
        count_publication(op);
    const bool was_set_up_alone = op->target && m->path.goal == CSI_SET_UP && m->owner->goal == CSI_KEEP;
    csi_apply_outcome(&v->state, &op->action, &outcome);
    if (was_set_up_alone && m->path.goal != CSI_SET_UP) {
        m->error_is_unreported = m->set_up_err.code != 0;
        m->owner->has_news = true;
    }
    /* A directory with leftover files stays, but it is no mount, so it must not hold back the other volumes. */
    if (v == v->csi->unidentified && op->action.op == CSI_UNMOUNT && op->err.code == -ENOTEMPTY)
        mount_assign(m, node_volume_get(v->csi, &(struct csi_data){ .volume_handle = "leftovers" }));
    if (m->owner)
        loop_defer_start(&m->owner->check);
    pass_schedule(&v->pass);
}

/* The caller gives a new volume a path, or else its first pass frees it. */
static struct csi_node_volume *node_volume_get(struct csi *c, const struct csi_data *data)
{
    const char *driver = data->driver, *handle = data->volume_handle;
    AUTO(free) char *name = driver ? xasprintf(NAME_PREFIX "%s^%s", driver, handle) : xstrdup(str_or(handle, ""));
    struct csi_node_volume *v = map_get(&c->volumes, name);

    if (v)
        return v;
    v = NEW(struct csi_node_volume);
    *v = (struct csi_node_volume){ .csi = c, .name = xstrdup(name), .driver = xstrdup(driver), .id = xstrdup(handle) };
    v->is_inline = str_eq(data->lifecycle, "Ephemeral");
    list_init(&v->state.targets);
    list_init(&v->state.stagings);
    pass_init(&v->pass, c->opts.loop, "csi volume", node_volume_on_pass);
    (void)map_put(&c->volumes, v->name, v);
    pass_schedule(&v->pass);
    if (!v->is_inline)
        notify_in_use(c);
    return v;
}

/* ---- paths without a readable record ---- */

static struct csi_mount *find_unidentified_staging(const struct csi *c, const struct csi_data *data, bool block)
{
    struct csi_mount *m;

    if (list_empty(&c->unidentified->state.stagings))
        return NULL;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const char *path = csi_staging_record(c->opts.root_dir, data, block, arena).path;
    list_each(m, &c->unidentified->state.stagings, struct csi_mount, path.node) {
        if (str_eq(m->record.path, path))
            return m;
    }
    return NULL;
}

/* A persistent volume that may be published may also be staged, even if the record of that is lost. */
static void provide_staging(struct csi_mount *t)
{
    struct csi_node_volume *v = t->volume;
    struct csi_mount *found = find_unidentified_staging(v->csi, &t->record.data, t->record.is_block);

    if (found)
        mount_assign(found, v);
    if (v->is_inline || !list_empty(&v->state.stagings))
        return;
    struct csi_record record = csi_staging_record(v->csi->opts.root_dir, &t->record.data, t->record.is_block, t->arena);
    record.is_missing = true;
    (void)mount_new(v, &record, t->arena, t->path.state == CSI_ABSENT ? CSI_ABSENT : CSI_UNCERTAIN);
}

/* Two paths have the same volume if they are named after the same PersistentVolume, or else show the same mount. */
static void identify_by_relation(struct csi_mount *m)
{
    const struct csi_record *r = &m->record;
    struct csi_node_volume *found = NULL;
    struct csi_mount *other;

    list_each(other, &m->volume->csi->mounts, struct csi_mount, node) {
        const bool has_name = str_eq(r->name, other->record.name) || str_eq(r->name, other->record.data.spec_name);
        const bool has_source = r->pod_uid && r->source && str_eq(r->source, other->record.source);

        if (!other->volume->driver || other->volume->is_inline)
            continue;
        if (has_name || (has_source && !found))
            found = other->volume;
    }
    if (found)
        mount_assign(m, found);
}

static void identify_paths(struct csi *c)
{
    struct csi_mount *m;

    if (!c->may_identify)
        return;
    c->may_identify = false;
    if (!has_paths(c->unidentified))
        return;
    /* A staging path contains the hash of its handle, and the Node has the handles. */
    for (char **name = c->node_in_use; name && *name; name++) {
        const char *caret = str_has_prefix(*name, NAME_PREFIX) ? strchr(*name, '^') : NULL;
        if (!caret)
            continue;
        AUTO(free) char *driver = xstrndup(*name + strlen(NAME_PREFIX), (size_t)(caret - *name) - strlen(NAME_PREFIX));
        const struct csi_data data = { .driver = driver, .volume_handle = caret + 1 };
        m = find_unidentified_staging(c, &data, false);
        if (m && !is_operated_on(m))
            mount_assign(m, node_volume_get(c, &data));
    }
    list_each(m, &c->mounts, struct csi_mount, node) {
        if (m->volume == c->unidentified && !is_operated_on(m))
            identify_by_relation(m);
    }
}

/* ---- startup ---- */

static void recover_path(struct csi *c, const struct csi_record *r, struct arena *arena)
{
    struct csi_node_volume *v = node_volume_get(c, &r->data);
    struct csi_mount *m = mount_new(v, r, arena, CSI_UNCERTAIN);
    struct err err = ERR_INIT;

    if (!r->pod_uid && r->data.lifecycle) /* A kubelet omits that key from a staging record. */
        v->is_ours = true;
    if (!v->state.label)
        v->state.label = xstrdup(r->data.label);
    if (r->is_orphan && c->opts.client)
        m->path.goal = CSI_TEAR_DOWN;
    if (!r->pod_uid || r->is_missing)
        return;
    provide_staging(m);
    /* The staging path outlives this target, so its record is restored now. NodeStageVolume retries after an error. */
    struct csi_mount *staging = list_first(&v->state.stagings, struct csi_mount, path.node);
    if (staging && staging->record.is_missing && c->opts.client)
        (void)csi_record_write(&staging->record, &r->data, &err);
}

static void recover_paths(struct loop_timer *t)
{
    struct csi *c = container_of(t, struct csi, scan_retry);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct csi_record *r = NULL;

    err_clear(&c->scan_err);
    if (csi_records_scan(c->opts.root_dir, c->opts.client ? 0 : STATE_FILE_READ_ONLY, arena, &r, &c->scan_err) < 0) {
        err_wrap(&c->scan_err, "cannot read the records of CSI volumes");
        if (log_is_news(clock_boot_ms(), "csi scan"))
            log_warn("csi", "CSI volumes are unavailable, retrying", "error=" LOG_Q, LOG_QUOTE(c->scan_err.msg));
        loop_timer_start(&c->scan_retry, SCAN_RETRY_MS);
    }
    for (; r; r = r->next)
        if (!r->pod_uid || !csi_find_target(c, r->pod_uid, r->path, NULL))
            recover_path(c, r, arena);
    notify_in_use(c);
}

void csi_volumes_init(struct csi *c)
{
    list_init(&c->mounts);
    loop_timer_init(&c->scan_retry, c->opts.loop, "csi scan", recover_paths);
    c->registration_ms = clock_boot_ms() + REGISTRATION_MS;
    c->unidentified = node_volume_get(c, &(struct csi_data){ .driver = NULL });
    recover_paths(&c->scan_retry);
}

void csi_volumes_done(struct csi *c)
{
    const struct csi_node_volume *v;

    c->is_stopped = true;
    c->opts.in_use_changed = NULL;
    c->opts.retry = NULL;
    map_each(v, &c->volumes)
        if (v->operation)
            csi_operation_abandon(v->operation);
    worker_drain(c->opts.loop);
    loop_timer_stop(&c->scan_retry);
    c->unidentified = NULL;
    list_destroy(&c->mounts, struct csi_mount, node, mount_free);
    map_destroy(&c->volumes, node_volume_free);
    map_destroy(&c->pods, csi_pod_free);
}

/* ---- the node ---- */

void csi_wake(struct csi *c)
{
    struct csi_node_volume *v;

    c->may_identify = true;
    map_each(v, &c->volumes) {
        if (!strv_has(c->node_attached, v->name))
            csi_apply_attachment(&v->state, 0);
        if (is_new(v) && !needs_attach(v))
            v->new_until_ms = CSI_NEVER;
        pass_schedule(&v->pass);
    }
    notify_in_use(c);
}

void csi_pods_known(struct csi *c)
{
    c->pods_known = true;
    csi_wake(c);
}

void csi_volumes_retry(struct csi *c, const char *driver)
{
    struct csi_mount *m;

    list_each(m, &c->mounts, struct csi_mount, node) {
        if (!str_eq(m->volume->driver, driver))
            continue;
        m->path.retry_ms = 0;
        if (m->pod && m->path.goal == CSI_KEEP && m->path.state != CSI_MOUNTED)
            notify_retry(m->owner);
    }
    csi_wake(c);
}

size_t csi_volumes_in_use(const struct csi *c, const char **ret, size_t max)
{
    /* An unreadable record may stand for any volume, so none leaves the list meanwhile. */
    const bool keeps_all = c->scan_err.code || has_paths(c->unidentified);
    struct csi_node_volume *v;
    size_t len = 0;

    map_each(v, &c->volumes) {
        if (!v->driver)
            continue;
        const bool is_in_use = needs_attach(v) || (!is_new(v) && strv_has(c->node_attached, v->name));
        if (!is_in_use)
            continue;
        if (len < max)
            ret[len] = v->name;
        len++;
    }
    if (!keeps_all || !c->node_in_use)
        return len;
    for (char **name = c->node_in_use; *name; name++) {
        if (map_get(&c->volumes, *name))
            continue;
        if (len < max)
            ret[len] = *name;
        len++;
    }
    return len;
}

void csi_in_use_settled(struct csi *c)
{
    struct csi_node_volume *v;

    map_each(v, &c->volumes) {
        if (v->is_reported)
            continue;
        v->is_reported = true;
        pass_schedule(&v->pass);
    }
}

bool csi_is_unstaging(const struct csi *c)
{
    const struct csi_node_volume *v;

    if (!c->pods_known)
        return false;
    map_each(v, &c->volumes) {
        if (!list_empty(&v->state.targets) || list_empty(&v->state.stagings))
            continue;
        if (v->driver && csi_driver_find(c, v->driver))
            return true;
    }
    return false;
}

int csi_progress(const struct csi *c, struct err *err)
{
    const struct csi_node_volume *v;
    bool waits = false;

    map_each(v, &c->volumes) {
        const struct csi_action action = plan_node_volume(v);
        if (v->operation || action.op != CSI_NONE)
            return 1;
        if (action.wake_ms != CSI_NEVER)
            waits = true;
    }
    if (waits)
        return err_set(err, -EBUSY, "%s", c->release_err.msg);
    if (c->scan_err.code)
        return err_set(err, -EBUSY, "%s", c->scan_err.msg);
    return 0;
}

/* ---- the requests of pods ---- */

static struct csi_pod *begin_request(struct csi *c, const char *uid, enum csi_goal goal, csi_done_fn done, void *user)
{
    struct csi_pod *pod = csi_pod_get(c, uid);

    pod->goal = goal;
    pod->done = done;
    pod->user = user;
    pod->err = c->scan_err;
    pod->is_detached = false;
    pod->has_news = false;
    loop_defer_start(&pod->check);
    return pod;
}

static void set_target_goal(struct csi_mount *t, enum csi_goal goal)
{
    csi_apply_goal(&t->volume->state, &t->path, goal, clock_boot_ms());
    pass_schedule(&t->volume->pass);
}

static struct csi_data volume_data_of(const struct csi_pod *pod, const struct csi_volume *wanted, struct arena *arena)
{
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(wanted->persistent, k8s_persistent_volume);
    struct csi_data data = { .node_name = pod->csi->opts.node_name };

    if (pv) {
        data.spec_name = arena_strdup(arena, pv->metadata.name);
        data.driver = arena_strdup(arena, pv->spec.csi->driver);
        data.lifecycle = "Persistent";
        data.volume_handle = arena_strdup(arena, pv->spec.csi->volume_handle);
    } else {
        data.spec_name = arena_strdup(arena, wanted->volume->name);
        data.driver = arena_strdup(arena, wanted->volume->csi->driver);
        data.lifecycle = "Ephemeral";
        data.volume_handle = arena_printf(arena, "csi-%s", csi_hash(arena, pod->uid, data.spec_name, ""));
    }
    data.attachment = arena_printf(arena, "csi-%s", csi_hash(arena, data.volume_handle, data.driver, data.node_name));
    return data;
}

static int add_wanted_target(struct csi_pod *pod, const struct csi_volume *wanted, struct csi_mount **ret)
{
    struct csi *c = pod->csi;
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(wanted->persistent, k8s_persistent_volume);
    const struct k8s_persistent_volume_claim_volume_source *claim = wanted->volume->persistent_volume_claim;
    const bool block = pv && str_eq(pv->spec.volume_mode, "Block");
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct csi_data data = volume_data_of(pod, wanted, arena);
    const struct csi_record record = csi_target_record(c->opts.root_dir, pod->uid, data.spec_name, block, arena);
    const struct csi_mount *staging = find_unidentified_staging(c, &data, block);
    struct csi_mount *t = csi_find_target(c, pod->uid, record.path, NULL);
    struct csi_node_volume *v = node_volume_get(c, &data);

    const bool has_other_volume = t && t->volume != v;
    if (has_other_volume && (!t->record.is_missing || is_operated_on(t)))
        return err_set(&pod->err, -EEXIST, "%s is in use by another volume", record.path);
    if (staging && is_operated_on(staging))
        return err_set(&pod->err, -EAGAIN, "%s is being cleaned up", staging->record.path);
    if (!has_paths(v))
        v->new_until_ms = clock_boot_ms() + NEW_VOLUME_MS;
    if (!t)
        t = mount_new(v, &record, arena, CSI_ABSENT);
    *ret = t;
    pass_schedule(&t->volume->pass); /* Its previous volume may have no path left. */
    mount_assign(t, v);
    t->record.data = *(const struct csi_data *)json_dup(&csi_data_type, &data, t->arena);
    t->record.is_missing = false;
    t->path.label = arena_strdup(t->arena, wanted->label);
    const bool wants_read_only = pv ? claim && claim->read_only : wanted->volume->csi->read_only.value;
    const bool has_writer = *t->names && !t->is_read_only; /* Several volumes of the pod can share the target. */
    t->is_read_only = wants_read_only && !has_writer;
    strv_push(&t->names, wanted->volume->name);
    if (wanted->group_proof)
        strv_push(&t->group_proofs, wanted->group_proof);
    provide_staging(t);
    return 0;
}

/* Each attempt uses the latest objects, because an administrator may have corrected the mount options. */
static void update_target(struct csi_mount *t, struct k8s_object *pod, const struct csi_volume *wanted)
{
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(wanted->persistent, k8s_persistent_volume);
    const struct k8s_csi_volume_source *own = wanted->volume->csi;

    k8s_object_unref(TAKE(t->pod, k8s_object_ref(pod)));
    k8s_object_unref(TAKE(t->persistent, pv ? k8s_object_ref(wanted->persistent) : NULL));
    if (pv) {
        t->spec = &pv->spec;
        t->source = *pv->spec.csi;
        t->path.is_exclusive = pv->spec.access_modes.len == 1 && csi_has_access_mode(t, "ReadWriteOncePod");
        t->path.is_expandable = t->spec->claim_ref && !t->is_read_only;
        return;
    }
    t->inline_secret.name = own->node_publish_secret_ref ? own->node_publish_secret_ref->name : NULL;
    t->inline_secret.namespace = k8s_object_metadata(pod)->namespace;
    t->source.node_publish_secret_ref = &t->inline_secret;
    t->source.volume_attributes = own->volume_attributes;
    t->source.fs_type = own->fs_type;
}

void csi_set_up(struct csi *c, struct k8s_object *object, const struct csi_volume *volumes, size_t len,
                csi_done_fn done, void *user)
{
    struct csi_pod *pod = begin_request(c, k8s_object_metadata(object)->uid, CSI_SET_UP, done, user);

    for (const struct csi_volume *wanted = volumes; wanted < volumes + len && !c->scan_err.code; wanted++) {
        struct csi_mount *t = csi_find_target(c, pod->uid, NULL, wanted->volume->name);
        if (!t) {
            if (add_wanted_target(pod, wanted, &t) < 0 || !t)
                continue;
        }
        update_target(t, object, wanted);
        if (t->error_is_unreported) {
            pod->err = t->set_up_err;
        } else if (t->path.goal != CSI_SET_UP) {
            err_clear(&t->set_up_err);
            set_target_goal(t, CSI_SET_UP);
        }
    }
    struct csi_mount *target;
    list_each(target, &pod->targets, struct csi_mount, pod_node)
        target->error_is_unreported = false;
    pod->err.reason = "FailedMount";
}

void csi_detach_set_up(struct csi *c, const char *uid)
{
    struct csi_pod *pod = map_get(&c->pods, uid);

    if (!pod || pod->goal != CSI_SET_UP)
        return;
    pod->is_detached = true;
    loop_defer_start(&pod->check);
}

void csi_mark_broken(struct csi *c, const char *uid, const char *name)
{
    struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    if (!t || t->path.state != CSI_MOUNTED)
        return;
    t->path.state = CSI_UNCERTAIN;
    pass_schedule(&t->volume->pass);
}

void csi_cancel(struct csi *c, const char *uid)
{
    struct csi_pod *pod = map_get(&c->pods, uid);
    struct csi_mount *t;

    if (!pod)
        return;
    list_each(t, &pod->targets, struct csi_mount, pod_node) {
        if (t->path.goal == CSI_SET_UP)
            set_target_goal(t, CSI_KEEP);
    }
    if (pod->goal != CSI_SET_UP)
        return;
    err_set(&pod->err, -ECANCELED, "cancelled");
    loop_defer_start(&pod->check);
}

void csi_tear_down(struct csi *c, const char *uid, csi_done_fn done, void *user)
{
    struct csi_pod *pod = begin_request(c, uid, CSI_TEAR_DOWN, done, user);
    struct csi_mount *t;

    list_each(t, &pod->targets, struct csi_mount, pod_node)
        set_target_goal(t, CSI_TEAR_DOWN);
}
