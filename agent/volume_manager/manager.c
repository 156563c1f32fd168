/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manager.c - volumes, without blocking the loop.
 *
 * A step has these stages:
 *
 *   prepare:  a worker sets up the agent's own volumes → CSI drivers → a child process sets up the external volumes
 *             → programs mount disks and NFS (programs.h), after which the child runs once more
 *   refresh:  a worker rewrites the volumes with content, also while a prepare waits in one of its later stages
 *   teardown: a worker unmounts, or a child process does if a mount is external → CSI drivers → a worker removes files
 *
 * An error in one of the agent's own volumes does not stop the other volumes. Volumes without content are set up once,
 * so a later prepare accesses no external volume. The job is given objects, which are immutable and referenced by the
 * step until its end; a worker never counts references. A cancelled step ends at once unless a worker, a driver or a
 * program is at work. A teardown waits for the other steps, so that two never work on one directory at the same time.
 */

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/worker.h"
#include "csi/csi.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/token_request.h"
#include "manager_private.h"
#include "pod/selinux.h"
#include "pod/settings.h"
#include "pod/volumes.h"
#include "programs.h"
#include "selinux_labels/policy.h"
#include "volume/volume.h"
#include "volume_manager/manager.h"

static const char mod[] = "volumes";

enum { PROGRAM_DEADLINE_MS = 120 * 1000 };

struct prepared_pod {
    uintptr_t content; /* the hash of all that its volumes were last made from; 0: they are not complete */
    char **ready;      /* the names of its volumes without content that are set up */
};

enum step_stage { STEP_QUEUED, STEP_DRIVERS, STEP_WORKING, STEP_ISOLATED, STEP_MOUNTING, STEP_ANSWERING };

struct step {
    struct list node;
    struct pod_volumes *port;
    enum step_stage stage;
    bool teardown, cancelled, mounted, tokens_follow;
    char *uid;
    struct k8s_object *pod; /* NULL for a teardown */
    struct fetched_set objects;
    char **refreshed;    /* the names of the volumes that a refresh rewrites; NULL for other steps */
    char **old_contents; /* The worker adds the versions of content that it has replaced. */
    bool has_own;        /* a prepare: the worker has set up the agent's own volumes, with the result own_err */
    struct err own_err;
    struct volume_brought *brought; /* by drivers */
    size_t brought_len;
    bool released;     /* a teardown: all but what drivers have brought is unmounted */
    bool has_external; /* a teardown: the worker has found external mounts, and has done nothing */
    bool unmounted;    /* a teardown: a child has unmounted them */
    bool taken_down;   /* drivers have taken theirs away */
    char **elsewhere;  /* PersistentVolumes that are for other nodes */
    uintptr_t content; /* hash of all that the volumes are made from; 0: not of all yet */
    struct worker_job job;
    struct isolated child;
    int64_t child_started_ms;
    struct k8s_volume *pending; /* the volumes that the worker or the child sets up */
    size_t pending_len;
    struct volume_tasks found; /* by the worker or the child */
    struct programs programs;
    struct loop_defer answer;
    struct err err;
    pod_done_fn done; /* NULL: nobody asks any more */
    void *user;
};

static void start_queued(struct pod_volumes *v);
static void volumes_work(struct step *s);
static void external_set_up(struct step *s);

static void brought_free(struct step *s)
{
    for (size_t i = 0; i < s->brought_len; i++)
        free(s->brought[i].path);
    free(TAKE_PTR(s->brought));
    s->brought_len = 0;
}

static void step_free(struct step *s)
{
    brought_free(s);
    isolated_cancel(&s->child);
    free(s->pending);
    loop_defer_stop(&s->answer);
    programs_done(&s->programs);
    volume_tasks_done(&s->found);
    list_remove(&s->node);
    fetched_done(&s->objects);
    strv_free(s->elsewhere);
    strv_free(s->refreshed);
    k8s_object_unref(s->pod);
    free(s->uid);
    free(s);
}

static void volumes_finish(struct step *s)
{
    pod_done_fn done = s->done;
    void *user = s->user;
    struct err err = s->err;
    struct pod_volumes *port = s->port;

    step_free(s);
    if (done)
        done(user, err.code ? &err : NULL);
    start_queued(port);
}

static void volumes_on_answer(struct loop_defer *d)
{
    volumes_finish(container_of(d, struct step, answer));
}

static void answer_soon(struct step *s)
{
    s->stage = STEP_ANSWERING;
    loop_defer_start(&s->answer);
}

/* ---- what they were made from ---- */

/* What the volumes show, in one number. Versions are enough: objects of one version are the same. */
static uintptr_t content_hash(const struct step *s)
{
    const struct k8s_object_meta *pod = k8s_object_metadata(s->pod);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    /* Not the generation: what a pod has been given of what it asks for changes within one. */
    buf_printf(&text, "%llx", (unsigned long long)json_hash(&k8s_pod_spec_type, &K8S_OBJECT_AS(s->pod, k8s_pod)->spec));
    for (size_t i = 0; i < pod->labels.len; i++)
        buf_printf(&text, "\n%s=%s", pod->labels.items[i].key, pod->labels.items[i].value);
    for (size_t i = 0; i < pod->annotations.len; i++)
        buf_printf(&text, "\n%s=%s", pod->annotations.items[i].key, pod->annotations.items[i].value);
    for (size_t i = 0; i < s->objects.len; i++) {
        const struct fetched *f = &s->objects.items[i];
        const struct k8s_object_meta *meta = f->object ? k8s_object_metadata(f->object) : NULL;
        const struct k8s_token_request *token = f->object ? K8S_OBJECT_AS(f->object, k8s_token_request) : NULL;
        buf_printf(&text, "\n%d %s %s", (int)f->kind, meta ? str_or(meta->uid, "") : "",
                   token  ? str_or(token->status.token, "")
                   : meta ? str_or(meta->resource_version, "")
                          : "");
    }
    return (uintptr_t)str_hash(buf_str(&text), text.len);
}

static struct prepared_pod *prepared_pod_of(const struct step *s)
{
    struct prepared_pod *p = map_get(&s->port->prepared, s->uid);

    if (!p) {
        p = NEW(struct prepared_pod);
        p->ready = strv_new();
        (void)map_put(&s->port->prepared, s->uid, p);
    }
    return p;
}

static void prepared_pod_free(struct prepared_pod *p)
{
    if (p)
        strv_free(p->ready);
    free(p);
}

static void note_made(const struct step *s)
{
    if (s->teardown)
        prepared_pod_free(map_remove(&s->port->prepared, s->uid));
    else
        prepared_pod_of(s)->content = s->err.code ? 0 : s->content;
}

static void mark_volume_ready(const struct step *s, const struct k8s_volume *v)
{
    if (!volume_has_content(v))
        strv_push(&prepared_pod_of(s)->ready, v->name);
}

/* A volume that no container uses is not set up. */
static void select_pending(struct step *s, bool external)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);
    char *const *ready = prepared_pod_of(s)->ready;

    if (!s->pending)
        s->pending = xcalloc(pod->spec.volumes.len, sizeof(*s->pending));
    s->pending_len = 0;
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const char *name = pod->spec.volumes.items[i].name;
        if (s->refreshed && !strv_has(s->refreshed, name))
            continue;
        if ((pod_mounts_volume(pod, name) || pod_has_device(pod, name)) && !strv_has(ready, name) &&
            pod_volume_is_external(pod, name) == external)
            s->pending[s->pending_len++] = pod->spec.volumes.items[i];
    }
}

/* ---- one step after the other, for each pod and for each folder that programs mount on ---- */

static bool is_working(const struct step *s)
{
    return s->stage != STEP_QUEUED && s->stage != STEP_ANSWERING;
}

static bool is_place_taken(const struct step *than, const char *place)
{
    struct step *s;

    list_each(s, &than->port->steps, struct step, node) {
        for (size_t i = 0; s != than && is_working(s) && i < s->programs.todo.len; i++)
            if (str_eq(s->programs.todo.items[i].place, place))
                return true;
    }
    return false;
}

static bool is_busy(const struct pod_volumes *v, const struct step *than)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        const bool conflicts = than->refreshed && !s->teardown ? s->stage == STEP_WORKING : is_working(s);
        if (s != than && conflicts && str_eq(s->uid, than->uid))
            return true;
    }
    for (size_t i = 0; i < than->found.len; i++)
        if (is_place_taken(than, than->found.items[i].place))
            return true;
    return false;
}

/* ---- the job ---- */

static int64_t memory_limit(const struct step *s, const struct k8s_pod *pod)
{
    const struct compute compute = pod_compute(pod, &s->port->settings->compute);

    return compute.memory_bytes > 0 ? compute.memory_bytes : s->port->settings->compute.memory_capacity_bytes;
}

static struct volume_request step_request(const struct step *s)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);

    return (struct volume_request){ .root_dir = s->port->settings->root_dir,
                                    .pod = pod,
                                    .facts = &s->port->settings->facts,
                                    .fetched = &s->objects,
                                    .tokens_follow = s->tokens_follow,
                                    .brought = s->brought,
                                    .brought_len = s->brought_len,
                                    .memory_limit_bytes = memory_limit(s, pod),
                                    .elsewhere = (const char *const *)s->elsewhere };
}

static void volumes_run_prepare(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);
    struct volume_request request = step_request(s);
    struct k8s_pod pod = *request.pod;

    pod.spec.volumes.items = s->pending;
    pod.spec.volumes.len = s->pending_len;
    request.pod = &pod;
    s->old_contents = strv_new();
    request.old_contents = &s->old_contents;
    (void)volumes_prepare(&request, &s->err);
}

static void run_teardown(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);
    const char *root_dir = s->port->settings->root_dir;

    s->released = !s->taken_down && volumes_have_drivers(root_dir, s->uid);
    const int r = s->released ? volumes_unmount(root_dir, s->uid, VOLUMES_KEEP_DRIVERS, &s->err)
                              : volumes_teardown(root_dir, s->uid, &s->err);
    s->has_external = r == VOLUMES_EXTERNAL_MOUNTS;
    if (r == 0 && !s->released)
        volumes_unused(root_dir, &s->found);
}

/* What was at work has come to its end. */
static void volumes_end(struct step *s)
{
    if (s->cancelled && !s->err.code)
        err_set(&s->err, -ECANCELED, "cancelled");
    if (!s->err.code)
        s->err = s->own_err;
    note_made(s);
    volumes_finish(s);
}

static void volumes_on_programs(struct programs *p)
{
    struct step *s = container_of(p, struct step, programs);

    if (!s->teardown)
        err_copy(&s->err, &p->err);
    else if (p->err.code) /* the next one tries again: nothing of this pod's is left */
        log_warn(mod, "cannot unmount a disk", "error=" LOG_Q, LOG_QUOTE(p->err.msg));
    s->mounted = true;
    if (s->teardown || s->err.code || s->cancelled)
        volumes_end(s);
    else
        external_set_up(s);
}

/* ---- drivers ---- */

static void volumes_on_taken_down(void *user, const struct err *err)
{
    struct step *s = user;

    s->taken_down = true;
    s->unmounted = false;
    if (err) {
        err_copy(&s->err, err);
        volumes_end(s);
    } else {
        volumes_work(s);
    }
}

/* A pod may have been about to get volumes, and none is there. */
static bool is_to_take_down(struct step *s)
{
    return s->teardown && s->port->csi && !s->taken_down && !s->err.code &&
           (s->released || csi_knows(s->port->csi, s->uid));
}

static void volumes_on_set_up(void *user, const struct err *err)
{
    struct step *s = user;
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);

    if (err || s->cancelled) {
        if (err)
            err_copy(&s->err, err);
        volumes_end(s);
        return;
    }
    s->brought = xcalloc(pod->spec.volumes.len + 1, sizeof(*s->brought));
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        struct volume_brought *b = &s->brought[s->brought_len];
        const char *path = csi_published(s->port->csi, s->uid, pod->spec.volumes.items[i].name, &b->to_own);
        if (!path)
            continue;
        b->name = pod->spec.volumes.items[i].name;
        b->path = xstrdup(path);
        s->brought_len++;
    }
    external_set_up(s);
}

/* Malformed options yield no label. They keep the pod's containers from being created. */
static const char *choose_mount_label(const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    const struct selinux_defaults *defaults = selinux_policy_defaults();
    struct rt_selinux_options options;
    struct selinux_labels labels;

    if (!defaults || !pod_volume_selinux_options(pod, volume, &options))
        return NULL;
    return selinux_labels_choose(defaults, &options, NULL, arena, &labels, NULL) < 0 ? NULL : labels.file;
}

/* True: drivers are at work, and the job follows; or the step has failed. */
static bool volumes_set_up(struct step *s)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);
    AUTO(free) struct csi_volume *wanted = xcalloc(pod->spec.volumes.len + 1, sizeof(*wanted));
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    size_t len = 0;

    for (size_t i = 0; i < pod->spec.volumes.len && s->port->csi; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        struct k8s_object *persistent = fetched_persistent_volume(&s->objects, v);
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(persistent, k8s_persistent_volume);
        bool used = pod_mounts_volume(pod, v->name) || pod_has_device(pod, v->name);
        if (!used || !(v->csi || (pv && pv->spec.csi)))
            continue;
        if (pv && volume_check_mode(pod, v, pv, &s->err) < 0) {
            (void)err_reason_default(&s->err, "FailedMount");
            volumes_end(s);
            return true;
        }
        /* A driver could create an empty volume on the wrong node. A pod that already has its volumes keeps them. */
        if (pv && strv_has(s->elsewhere, pv->metadata.name) && !csi_knows(s->port->csi, s->uid)) {
            err_set_reason(&s->err, -EXDEV, "FailedMount",
                           "%s.NodeAffinity check failed for volume \"%s\" : no matching NodeSelectorTerms",
                           pod_has_device(pod, v->name) ? "MapVolume" : "MountVolume", pv->metadata.name);
            volumes_end(s);
            return true;
        }
        wanted[len++] = (struct csi_volume){ .volume = v,
                                             .persistent = persistent,
                                             .label = pv ? choose_mount_label(pod, v->name, arena) : NULL };
    }
    if (!len)
        return false;
    s->stage = STEP_DRIVERS;
    csi_set_up(s->port->csi, s->pod, wanted, len, volumes_on_set_up, s);
    return true;
}

/* ---- programs ---- */

static void volumes_run_tasks(struct step *s)
{
    for (size_t i = s->found.len; s->teardown && i > 0; i--) /* whoever is at a disk needs it, and takes it away */
        if (is_place_taken(s, s->found.items[i - 1].place))
            volume_tasks_remove(&s->found, i - 1);
    if (s->mounted && s->found.len && !s->err.code)
        err_set_reason(&s->err, -EAGAIN, "FailedMount", "%s is not mounted any more", s->found.items[0].place);
    if (s->err.code || s->cancelled || !s->found.len) {
        volumes_end(s);
    } else if (is_busy(s->port, s)) {
        s->stage = STEP_QUEUED;
    } else {
        s->stage = STEP_MOUNTING;
        s->programs =
            (struct programs){ .todo = s->found, .deadline_ms = PROGRAM_DEADLINE_MS, .done = volumes_on_programs };
        s->found = (struct volume_tasks){ .len = 0 };
        programs_start(&s->programs, s->port->loop);
    }
}

/* ---- external volumes, in a child process ---- */

struct set_up_result { /* The child writes one for each volume that it has tried. */
    int64_t took_ns;
    bool failed, needs_task;
    struct ownership_refusals refusals;
};

static int external_set_up_run(struct isolated *child, struct err *err)
{
    const struct step *s = container_of(child, struct step, child);
    struct volume_request request = step_request(s);

    if (volumes_create_pod_dir(&request, err) < 0)
        return err->code;
    for (size_t i = 0; i < s->pending_len; i++) {
        const int64_t began_ns = clock_boot_ns();
        struct set_up_result result = { .failed = false };

        request.refusals = &result.refusals;
        int r = volume_set_up(&request, &s->pending[i], err);
        if (r >= 0)
            r = volume_needs_task(&request, &s->pending[i], err);
        result.failed = r < 0;
        result.needs_task = r > 0;
        result.took_ns = clock_boot_ns() - began_ns;
        isolated_write(&result, sizeof(result));
        if (result.failed)
            return err->code;
    }
    return 0;
}

static void log_refusals(const struct k8s_pod *pod, const char *volume, const struct ownership_refusals *refusals)
{
    struct err first = ERR_INIT;

    if (refusals->is_shared)
        log_warn(mod, "another pod uses the volume with a different group, so fsGroup is not applied",
                 "pod=%s/%s volume=%s", str_or(pod->metadata.namespace, ""), str_or(pod->metadata.name, ""), volume);
    if (refusals->len == 0)
        return;
    (void)err_errno(&first, refusals->first_errnum, "%s", refusals->first_call);
    log_warn(mod, "the file system refuses changes for fsGroup, ignoring",
             "pod=%s/%s volume=%s refused=%zu error=" LOG_Q, str_or(pod->metadata.namespace, ""),
             str_or(pod->metadata.name, ""), volume, refusals->len, LOG_QUOTE(first.msg));
}

static void external_on_set_up(struct isolated *child, const struct isolated_result *r)
{
    struct step *s = container_of(child, struct step, child);
    const struct volume_request request = step_request(s);
    const struct set_up_result *results = r->output;
    const size_t len = r->output_len / sizeof(*results);

    for (size_t i = 0; i < len; i++) {
        volume_set_up_observe(&s->pending[i], results[i].took_ns, results[i].failed);
        log_refusals(request.pod, s->pending[i].name, &results[i].refusals);
        if (results[i].needs_task)
            volume_tasks_add(&s->found, &request, &s->pending[i]);
        else if (!results[i].failed)
            mark_volume_ready(s, &s->pending[i]);
    }
    err_copy(&s->err, r->err);
    if (r->err && len < s->pending_len && (len == 0 || !results[len - 1].failed)) { /* It did not get to report this. */
        volume_set_up_observe(&s->pending[len], (clock_boot_ms() - s->child_started_ms) * NS_PER_MS, true);
        (void)volume_set_up_failed(&request, &s->pending[len], &s->err);
    }
    volumes_run_tasks(s);
}

static int external_unmount_run(struct isolated *child, struct err *err)
{
    const struct step *s = container_of(child, struct step, child);

    return volumes_unmount(s->port->settings->root_dir, s->uid,
                           VOLUMES_ALSO_EXTERNAL | (s->released ? VOLUMES_KEEP_DRIVERS : 0), err);
}

static void external_on_unmounted(struct isolated *child, const struct isolated_result *r)
{
    struct step *s = container_of(child, struct step, child);

    s->unmounted = true;
    if (!r->err) {
        volumes_work(s);
        return;
    }
    log_warn(mod, "cannot unmount a pod's volumes, retrying", "uid=%s error=" LOG_Q, s->uid, LOG_QUOTE(r->err->msg));
    err_copy(&s->err, r->err);
    volumes_end(s);
}

static void external_start(struct step *s, isolated_run_fn run, isolated_done_fn done)
{
    struct err err = ERR_INIT;

    s->stage = STEP_ISOLATED;
    s->child_started_ms = clock_boot_ms();
    if (isolated_start(&s->child, s->port->loop, ISOLATED_DEADLINE_MS, run, done, &err) < 0)
        done(&s->child, &(struct isolated_result){ .err = &err });
}

static void external_set_up(struct step *s)
{
    volume_tasks_done(&s->found);
    select_pending(s, true);
    if (s->pending_len > 0)
        external_start(s, external_set_up_run, external_on_set_up);
    else
        volumes_end(s);
}

/* ---- the worker's part ---- */

static void volumes_on_prepared(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);
    struct pod_volumes *port = s->port;

    content_expiry_start(port, TAKE_PTR(s->old_contents));
    if (s->cancelled || s->refreshed) {
        volumes_end(s);
        return;
    }
    for (size_t i = 0; i < s->pending_len && !s->err.code; i++)
        mark_volume_ready(s, &s->pending[i]);
    const bool resumes = TAKE(s->has_own, true);
    if (!resumes)
        s->own_err = TAKE(s->err, (struct err)ERR_INIT);
    if (resumes || !volumes_set_up(s))
        external_set_up(s);
    start_queued(port); /* A refresh may have waited for the worker. */
}

static void volumes_on_torn_down(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);

    if (s->has_external && s->unmounted)
        err_set(&s->err, -EBUSY, "file systems keep being mounted in the directory of pod %s", s->uid);
    if (s->has_external && !s->unmounted) {
        external_start(s, external_unmount_run, external_on_unmounted);
    } else if (is_to_take_down(s)) {
        s->stage = STEP_DRIVERS;
        csi_tear_down(s->port->csi, s->uid, volumes_on_taken_down, s);
    } else {
        volumes_run_tasks(s);
    }
}

static void volumes_work(struct step *s)
{
    s->stage = STEP_WORKING;
    volume_tasks_done(&s->found);
    if (s->teardown) {
        worker_submit(s->port->loop, WORKER_RUNTIME, &s->job, run_teardown, volumes_on_torn_down);
        return;
    }
    /* A step that has waited for a disk resumes here. A refresh may have written newer contents meanwhile. */
    if (s->has_own) {
        s->pending_len = 0;
    } else {
        select_pending(s, false);
        prepared_pod_of(s)->content = 0;
    }
    worker_submit(s->port->loop, WORKER_RUNTIME, &s->job, volumes_run_prepare, volumes_on_prepared);
}

static void start_queued(struct pod_volumes *v)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (s->stage == STEP_QUEUED && !is_busy(v, s))
            volumes_work(s);
    }
}

static void volumes_queue(struct step *s)
{
    s->stage = STEP_QUEUED;
    if (!is_busy(s->port, s))
        volumes_work(s);
}

static struct step *step_new(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    struct step *s = NEW(struct step);

    *s = (struct step){ .port = v, .uid = xstrdup(uid), .done = done, .user = user };
    loop_defer_init(&s->answer, v->loop, "volumes", volumes_on_answer);
    list_push_back(&v->steps, &s->node);
    return s;
}

/* ---- prepare ---- */

/* The labels are the loop's: a worker may not read them. */
static void note_elsewhere(struct step *s)
{
    const struct admission_node *node = &s->port->settings->node;

    s->elsewhere = strv_new();
    for (size_t i = 0; i < s->objects.len && node->labels; i++) {
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(s->objects.items[i].object, k8s_persistent_volume);
        const struct k8s_volume_node_affinity *affinity = pv ? pv->spec.node_affinity : NULL;
        if (affinity && affinity->required && !node_terms_match(affinity->required, node->labels, node->name))
            strv_push(&s->elsewhere, pv->metadata.name);
    }
}

void pod_volumes_prepare(struct pod_volumes *v, struct k8s_object *pod, struct fetched_set *objects, bool tokens_follow,
                         pod_done_fn done, void *user)
{
    struct step *s = step_new(v, k8s_object_metadata(pod)->uid, done, user);

    s->pod = k8s_object_ref(pod);
    s->objects = TAKE(*objects, ((struct fetched_set){ .len = 0 }));
    s->tokens_follow = tokens_follow;
    note_elsewhere(s);
    s->content = tokens_follow || s->objects.remembered ? 0 : content_hash(s);
    /* A notice about one object is no reason to go through all files of a pod. */
    if (s->content && s->content == prepared_pod_of(s)->content)
        answer_soon(s);
    else
        volumes_queue(s);
}

void pod_volumes_refresh(struct pod_volumes *v, struct k8s_object *pod, struct fetched_set *objects, char **names,
                         pod_done_fn done, void *user)
{
    struct step *s = step_new(v, k8s_object_metadata(pod)->uid, done, user), *other;

    s->pod = k8s_object_ref(pod);
    s->objects = TAKE(*objects, ((struct fetched_set){ .len = 0 }));
    s->refreshed = names;
    list_each(other, &v->steps, struct step, node) {
        if (str_eq(other->uid, s->uid)) /* The hash of a waiting prepare no longer describes the files. */
            other->content = 0;
    }
    volumes_queue(s);
}

static void cancel_step(struct step *s)
{
    s->cancelled = true;
    if (s->stage == STEP_MOUNTING)
        programs_cancel(&s->programs);
    if (s->stage == STEP_DRIVERS)
        csi_cancel(s->port->csi, s->uid);
    if (s->stage != STEP_QUEUED && s->stage != STEP_ISOLATED)
        return;
    isolated_cancel(&s->child);
    err_set(&s->err, -ECANCELED, "cancelled");
    note_made(s);
    answer_soon(s);
}

void pod_volumes_cancel(struct pod_volumes *v, const char *uid)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (!s->teardown && s->done && str_eq(s->uid, uid))
            cancel_step(s);
    }
}

/* Only a change of ownership keeps the child busy for long. Its other steps are short, or end at its deadline. */
int64_t pod_volumes_owning_ms(const struct pod_volumes *v, const char *uid)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (s->stage == STEP_ISOLATED && !s->teardown && str_eq(s->uid, uid))
            return clock_boot_ms() - s->child_started_ms;
    }
    return 0;
}

void pod_volumes_teardown(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    pod_volumes_cancel(v, uid);
    struct step *s = step_new(v, uid, done, user);
    s->teardown = true;
    volumes_queue(s);
}

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    const struct volume_request request = { .root_dir = root_dir, .pod = pod };
    AUTO(volume_paths_done) struct volume_paths paths = { 0 };

    volumes_paths(&request, &paths);
    return arena_strdup(arena, volume_paths_get(&paths, volume));
}

const char *pod_volumes_unsupported(const struct k8s_pod *pod)
{
    return volumes_unsupported(pod);
}

struct pod_volumes *pod_volumes_new(struct loop *loop, const struct pod_settings *settings, struct csi *csi)
{
    struct pod_volumes *v = NEW(struct pod_volumes);

    *v = (struct pod_volumes){ .loop = loop, .settings = settings, .csi = csi };
    list_init(&v->steps);
    list_init(&v->isolated);
    list_init(&v->works);
    list_init(&v->expiries);
    return v;
}

struct pod_volumes *pod_volumes_free(struct pod_volumes *v)
{
    struct step *s;

    if (!v)
        return NULL;
    list_each(s, &v->steps, struct step, node)
        s->done = NULL;
    volume_accesses_cancel(v);
    worker_drain(v->loop);
    content_expiries_free(v);
    list_each(s, &v->steps, struct step, node)
        step_free(s);
    map_destroy(&v->prepared, prepared_pod_free);
    free(v);
    return NULL;
}
