/* SPDX-License-Identifier: Apache-2.0 */
/*
 * volumes.c - volumes, without blocking the loop.
 *
 * A step is one job on a worker, and then the programs that it found to be needed (programs.h), after which the job is
 * done once more with what they have mounted. Storage drivers come first with what they bring, and take theirs away
 * before anything else is removed (csi/csi.h). The job is given objects, which are immutable and referenced by the
 * step until its end; a worker never counts references. A cancelled step answers at once while it waits for its turn,
 * and when its job or child is done otherwise; a teardown waits for a prepare's job, so that the two never work on one
 * folder at the same time.
 */

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "csi/csi.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/token_request.h"
#include "pod/settings.h"
#include "programs.h"
#include "volume/manager.h"
#include "volume/volume.h"

static const char mod[] = "volumes";

enum { PROGRAM_DEADLINE_MS = 120 * 1000, CHECK_DEADLINE_MS = 10 * 1000 };

struct pod_volumes {
    struct map made; /* uid → hash of all that its volumes were made from last */
    struct loop *loop;
    const struct pod_settings *settings;
    struct csi *csi; /* NULL: there is no cluster, and no driver */
    struct list steps, checks, works;
};

enum step_stage { STEP_QUEUED, STEP_DRIVERS, STEP_WORKING, STEP_MOUNTING, STEP_ANSWERING };

struct step {
    struct list node;
    struct pod_volumes *port;
    enum step_stage stage;
    bool teardown, cancelled, mounted, tokens_follow;
    char *uid;
    struct k8s_object *pod; /* NULL for a teardown */
    struct fetched_set objects;
    struct volume_brought *brought; /* by drivers */
    size_t brought_len;
    bool released;     /* a teardown: all but what drivers have brought is unmounted */
    bool taken_down;   /* drivers have taken theirs away */
    char **elsewhere;  /* PersistentVolumes that are for other nodes */
    uintptr_t content; /* hash of all that the volumes are made from; 0: not of all yet */
    struct worker_job job;
    _Atomic int64_t prepared_from_ms; /* since when its job makes volumes; 0: it does not */
    struct volume_tasks found;        /* by the job */
    struct programs programs;
    struct loop_defer answer;
    struct err err;
    pod_done_fn done; /* NULL: nobody asks any more */
    void *user;
};

static void start_queued(struct pod_volumes *v);
static void volumes_work(struct step *s);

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
    loop_defer_stop(&s->answer);
    programs_done(&s->programs);
    volume_tasks_done(&s->found);
    list_remove(&s->node);
    fetched_done(&s->objects);
    strv_free(s->elsewhere);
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

static void note_made(const struct step *s)
{
    (void)map_remove(&s->port->made, s->uid);
    if (s->content && !s->err.code)
        (void)map_put(&s->port->made, s->uid, (void *)s->content);
}

/* ---- one step after the other, for each pod and for each folder that programs mount on ---- */

static bool is_working(const struct step *s)
{
    return s->stage == STEP_DRIVERS || s->stage == STEP_WORKING || s->stage == STEP_MOUNTING;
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
        if (s != than && is_working(s) && str_eq(s->uid, than->uid))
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

/* pod with those of its volumes that a container uses: nobody misses what the others would show. */
static struct k8s_pod with_used_volumes(const struct k8s_pod *pod, struct k8s_volume **ret_volumes)
{
    struct k8s_pod used = *pod;
    struct k8s_volume *volumes = xcalloc(pod->spec.volumes.len + 1, sizeof(*volumes));
    size_t len = 0;

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const char *name = pod->spec.volumes.items[i].name;
        if (pod_mounts_volume(pod, name) || pod_has_device(pod, name))
            volumes[len++] = pod->spec.volumes.items[i];
    }
    used.spec.volumes.items = *ret_volumes = volumes;
    used.spec.volumes.len = len;
    return used;
}

static void volumes_run_prepare(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);
    AUTO(free) struct k8s_volume *volumes = NULL;
    const struct k8s_pod used = with_used_volumes(pod, &volumes);
    const struct volume_request request = { .root_dir = s->port->settings->root_dir,
                                            .pod = &used,
                                            .facts = &s->port->settings->facts,
                                            .fetched = &s->objects,
                                            .tokens_follow = s->tokens_follow,
                                            .brought = s->brought,
                                            .brought_len = s->brought_len,
                                            .memory_limit_bytes = memory_limit(s, pod),
                                            .elsewhere = (const char *const *)s->elsewhere };

    s->prepared_from_ms = clock_boot_ms();
    if (volumes_prepare(&request, &s->err) == 0)
        volumes_tasks(&request, &s->found);
    s->prepared_from_ms = 0;
}

static void run_teardown(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);
    const char *root_dir = s->port->settings->root_dir;

    if (!s->taken_down && volumes_release(root_dir, s->uid, &s->err) != 0) {
        s->released = true;
        return;
    }
    if (volumes_teardown(root_dir, s->uid, &s->err) == 0)
        volumes_unused(root_dir, &s->found);
}

/* What was at work has come to its end. */
static void volumes_end(struct step *s)
{
    if (s->cancelled && !s->err.code)
        err_set(&s->err, -ECANCELED, "cancelled");
    note_made(s);
    volumes_finish(s);
}

static void volumes_on_programs(struct programs *p)
{
    struct step *s = container_of(p, struct step, programs);

    if (!s->teardown)
        err_copy(&s->err, &p->err);
    else if (p->err.code) /* the next one tries again: nothing of this pod's is left */
        log_warn(mod, "a disk stays mounted", "error=" LOG_Q, LOG_QUOTE(p->err.msg));
    s->mounted = true;
    if (s->teardown || s->err.code || s->cancelled)
        volumes_end(s);
    else
        volumes_work(s);
}

/* ---- drivers ---- */

static void volumes_on_taken_down(void *user, const struct err *err)
{
    struct step *s = user;

    s->taken_down = true;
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
    volumes_work(s);
}

/* The PersistentVolume behind a volume; NULL: there is none. */
static struct k8s_object *persistent_of(const struct step *s, const struct k8s_volume *v)
{
    enum reference_kind kind = v->ephemeral ? REFERENCE_OWN_CLAIM : REFERENCE_CLAIM;
    const char *name = v->ephemeral                 ? v->name
                       : v->persistent_volume_claim ? v->persistent_volume_claim->claim_name
                                                    : NULL;

    for (size_t i = 0; name && i < s->objects.len; i++)
        if (s->objects.items[i].kind == kind && str_eq(s->objects.items[i].name, name))
            return s->objects.items[i].object;
    return NULL;
}

/* True: drivers are at work, and the job follows; or the step has failed. */
static bool volumes_set_up(struct step *s)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);
    AUTO(free) struct csi_volume *wanted = xcalloc(pod->spec.volumes.len + 1, sizeof(*wanted));
    size_t len = 0;

    for (size_t i = 0; i < pod->spec.volumes.len && s->port->csi; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        struct k8s_object *persistent = persistent_of(s, v);
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(persistent, k8s_persistent_volume);
        bool used = pod_mounts_volume(pod, v->name) || pod_has_device(pod, v->name);
        if (!used || !(v->csi || (pv && pv->spec.csi)))
            continue;
        if (pv && volume_check_mode(pod, v, pv, &s->err) < 0) {
            (void)err_reason_default(&s->err, "FailedMount");
            answer_soon(s);
            return true;
        }
        wanted[len++] = (struct csi_volume){ .volume = v, .persistent = persistent };
    }
    if (!len)
        return false;
    s->stage = STEP_DRIVERS;
    csi_set_up(s->port->csi, s->pod, wanted, len, volumes_on_set_up, s);
    return true;
}

/* ---- the job, and what follows ---- */

static void volumes_on_job_done(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);

    if (is_to_take_down(s)) {
        s->stage = STEP_DRIVERS;
        csi_take_down(s->port->csi, s->uid, volumes_on_taken_down, s);
        return;
    }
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

static void volumes_work(struct step *s)
{
    /* Many files that are given to a pod's group must not hold up the starts of others. */
    bool slow = s->pod && pod_volume_to_own(K8S_OBJECT_AS(s->pod, k8s_pod));

    s->stage = STEP_WORKING;
    volume_tasks_done(&s->found);
    worker_submit(s->port->loop, slow ? WORKER_DISK : WORKER_RUNTIME, &s->job,
                  s->teardown ? run_teardown : volumes_run_prepare, volumes_on_job_done);
}

static void volumes_begin(struct step *s)
{
    if (s->teardown || s->brought || !volumes_set_up(s))
        volumes_work(s);
}

static void start_queued(struct pod_volumes *v)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (s->stage == STEP_QUEUED && !is_busy(v, s))
            volumes_begin(s);
    }
}

static void volumes_queue(struct step *s)
{
    s->stage = STEP_QUEUED;
    if (!is_busy(s->port, s))
        volumes_begin(s);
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
    if (s->content && s->content == (uintptr_t)map_get(&v->made, s->uid))
        answer_soon(s);
    else
        volumes_queue(s);
}

static void cancel_step(struct step *s)
{
    s->cancelled = true;
    if (s->stage == STEP_MOUNTING)
        programs_cancel(&s->programs);
    if (s->stage == STEP_DRIVERS)
        csi_cancel(s->port->csi, s->uid);
    if (s->stage != STEP_QUEUED)
        return;
    err_set(&s->err, -ECANCELED, "cancelled");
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

/* All else that a job does takes no time to speak of: what may is left to programs. */
int64_t pod_volumes_owning_ms(const struct pod_volumes *v, const char *uid)
{
    struct step *s;
    int64_t from_ms = 0;

    list_each(s, &v->steps, struct step, node) {
        if (!from_ms && str_eq(s->uid, uid))
            from_ms = s->prepared_from_ms;
    }
    return from_ms ? clock_boot_ms() - from_ms : 0;
}

void pod_volumes_teardown(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    pod_volumes_cancel(v, uid);
    struct step *s = step_new(v, uid, done, user);
    s->teardown = true;
    volumes_queue(s);
}

/* ---- parts of volumes (subPath) ---- */

struct mounting { /* strings lie in its arena */
    struct work work;
    struct pod_volume_part *parts;
    size_t len;
    size_t done_len; /* that many are mounted */
    pod_done_fn done;
    void *user;
};

static int run_mounting(void *request, struct err *err)
{
    struct mounting *m = request;

    for (; m->done_len < m->len; m->done_len++) {
        const struct pod_volume_part *part = &m->parts[m->done_len];
        if (volume_subpath_mount(part->volume, part->path, part->target, err) < 0)
            return err->code;
    }
    return 0;
}

/* The cause may name the node's files, which are no business of the pod's author. */
static void on_mounted(void *request, const struct err *err)
{
    const struct mounting *m = request;
    struct err shown = ERR_INIT;

    if (err) {
        const struct pod_volume_part *part = &m->parts[m->done_len];
        log_warn(mod, "cannot mount a part of a volume", "container=%s volume=%s error=" LOG_Q, part->container,
                 part->mount, LOG_QUOTE(err->msg));
        err_set(&shown, err->code, "failed to prepare subPath for volumeMount \"%s\" of container \"%s\"", part->mount,
                part->container);
    }
    m->done(m->user, err ? &shown : NULL);
}

void pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, pod_done_fn done,
                             void *user)
{
    struct mounting *m = work_new(sizeof(*m));
    struct arena *arena = m->work.arena;

    m->parts = arena_alloc(arena, len * sizeof(*parts));
    for (; m->len < len; m->len++)
        m->parts[m->len] = (struct pod_volume_part){
            .volume = arena_strdup(arena, parts[m->len].volume),
            .path = arena_strdup(arena, parts[m->len].path),
            .target = arena_strdup(arena, parts[m->len].target),
            .mount = arena_strdup(arena, parts[m->len].mount),
            .container = arena_strdup(arena, parts[m->len].container),
        };
    m->done = done;
    m->user = user;
    list_push_back(&v->works, &m->work.node);
    work_start(&m->work, v->loop, WORKER_RUNTIME, run_mounting, on_mounted, m);
}

/* ---- what is there ---- */

/* Claims, too: what lies behind one is not known here, and a folder of this node may be another machine's. */
void pod_volumes_check(struct pod_volumes *v, const struct k8s_pod *pod, pod_done_fn done, void *user)
{
    const struct volume_request request = { .root_dir = v->settings->root_dir, .pod = pod };
    AUTO(volume_paths_done) struct volume_paths paths = { 0 };
    AUTO(strv_free) char **folders = strv_new(), **names = strv_new();

    volumes_paths(&request, &paths);
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];
        if (!volume->nfs && !volume->persistent_volume_claim && !volume->ephemeral)
            continue;
        strv_push(&names, volume->name);
        strv_push(&folders, volume_paths_get(&paths, volume->name));
    }
    if (*folders)
        folder_check_start(&v->checks, v->loop, TAKE_PTR(names), TAKE_PTR(folders), CHECK_DEADLINE_MS, done, user);
    else
        done(user, NULL);
}

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    const struct volume_request request = { .root_dir = root_dir, .pod = pod };
    AUTO(volume_paths_done) struct volume_paths paths = { 0 };

    volumes_paths(&request, &paths);
    return arena_strdup(arena, volume_paths_get(&paths, volume));
}

/* ---- files that containers have left in volumes ---- */

struct reading { /* strings lie in its arena */
    struct work work;
    const char *folder, *path, *text;
    void (*done)(void *user, const char *text);
    void *user;
};

static int run_reading(void *request, struct err *err)
{
    struct reading *r = request;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_ENV_VALUE_BYTES);

    if (volume_file_read(r->folder, r->path, &text, err) < 0)
        return err->code;
    if (strlen(buf_str(&text)) != text.len)
        return err_set(err, -EINVAL, "%s contains a NUL byte", r->path);
    r->text = arena_strdup(r->work.arena, buf_str(&text));
    return 0;
}

static void volumes_on_read(void *request, const struct err *err)
{
    const struct reading *r = request;

    if (err) /* the cause may name the node's files, which are no business of the pod's author */
        log_warn(mod, "cannot read a file of a volume", "folder=%s error=" LOG_Q, r->folder, LOG_QUOTE(err->msg));
    r->done(r->user, err ? NULL : r->text);
}

void pod_volumes_read(struct pod_volumes *v, const char *folder, bool external, const char *path,
                      void (*done)(void *user, const char *text), void *user)
{
    struct reading *r = work_new(sizeof(*r));

    (void)external;
    r->folder = arena_strdup(r->work.arena, folder);
    r->path = arena_strdup(r->work.arena, path);
    r->done = done;
    r->user = user;
    list_push_back(&v->works, &r->work.node);
    work_start(&r->work, v->loop, WORKER_RUNTIME, run_reading, volumes_on_read, r);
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
    list_init(&v->checks);
    list_init(&v->works);
    return v;
}

struct pod_volumes *pod_volumes_free(struct pod_volumes *v)
{
    struct step *s;

    if (!v)
        return NULL;
    list_each(s, &v->steps, struct step, node)
        s->done = NULL;
    works_forget(&v->works);
    worker_drain(v->loop);
    list_each(s, &v->steps, struct step, node)
        step_free(s);
    folder_checks_free(&v->checks);
    map_done(&v->made);
    free(v);
    return NULL;
}
