/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manager.c - the queue of steps, and the teardown. set_up.c has the stages of a prepare and a refresh.
 *
 * A step has these stages:
 *
 *   prepare:  a worker sets up the agent's own volumes → CSI drivers → a child process sets up the external volumes
 *             → programs mount disks and NFS (programs.h), after which the child runs once more
 *   refresh:  a worker rewrites the volumes with content, also while a prepare waits in one of its later stages
 *   teardown: a worker unmounts, or a child process does if a mount is external → CSI drivers → a worker removes files
 *
 * The job is given objects, which are immutable and referenced by the step until its end; a worker never counts
 * references. A cancelled step ends at once unless a worker, a driver or a program is at work. A teardown waits for the
 * other steps, so that two never work on one directory at the same time.
 */

#include "volume_manager/manager.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "csi/csi.h"
#include "k8s/pod_index.h"
#include "origins.h"
#include "pod/settings.h"
#include "step.h"

static const char mod[] = "volumes";

enum { PROGRAM_DEADLINE_MS = 120 * 1000 };

static void volumes_work(struct step *s);

static void step_free(struct step *s)
{
    for (size_t i = 0; i < s->brought_len; i++)
        free(s->brought[i].path);
    free(s->brought);
    isolated_cancel(&s->child);
    free(s->results);
    free(s->pending);
    free(s->task_numbers);
    free(s->publications);
    free(s->is_reported);
    if (s->waiting.loop)
        loop_timer_stop(&s->waiting);
    loop_defer_stop(&s->answer);
    programs_done(&s->programs);
    volume_tasks_done(&s->found);
    list_remove(&s->node);
    fetched_done(&s->objects);
    arena_unref(s->facts_arena);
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

    if (done && s->results_len > 0)
        memcpy(s->ret_results, s->results, s->results_len * sizeof(*s->results));
    step_free(s);
    if (done)
        done(user, err.code ? &err : NULL);
    steps_start_queued(port);
}

static void volumes_on_answer(struct loop_defer *d)
{
    volumes_finish(container_of(d, struct step, answer));
}

void step_finish_soon(struct step *s)
{
    s->stage = STEP_ANSWERING;
    loop_defer_start(&s->answer);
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
        for (size_t i = 0; s != than && is_working(s) && i < s->programs.todo.len; i++) {
            if (s->is_detached && programs_task_has_ended(&s->programs, i))
                continue;
            if (str_eq(s->programs.todo.items[i].place, place))
                return true;
        }
    }
    return false;
}

static bool is_busy(const struct pod_volumes *v, const struct step *than)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        const bool conflicts = than->is_refresh && !s->teardown ? s->stage == STEP_WORKING : is_working(s);

        if (s->is_detached && !than->teardown && !programs_hold_back(&s->programs, &than->found))
            continue;
        if (s != than && conflicts && str_eq(s->uid, than->uid))
            return true;
    }
    for (size_t i = 0; i < than->found.len; i++)
        if (is_place_taken(than, than->found.items[i].place))
            return true;
    return false;
}

/* ---- the job ---- */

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
void step_end(struct step *s)
{
    if (s->cancelled && !s->err.code)
        err_set(&s->err, -ECANCELED, "cancelled");
    prepared_pod_update(s);
    volumes_finish(s);
}

static void volumes_on_programs(struct programs *p)
{
    struct step *s = container_of(p, struct step, programs);

    for (size_t i = 0; s->teardown && i < p->todo.len; i++)
        if (p->todo.items[i].err.code) /* The next teardown retries, because nothing of this pod is left. */
            log_warn(mod, "cannot unmount a disk", "error=" LOG_Q, LOG_QUOTE(p->todo.items[i].err.msg));
    s->mounted = true;
    if (s->is_detached)
        mounts_store_late_results(s);
    if (s->teardown || s->cancelled || s->is_detached)
        step_end(s);
    else
        set_up_after_tasks(s);
}

/* ---- drivers ---- */

static void volumes_on_taken_down(void *user, const struct err *err)
{
    struct step *s = user;

    s->taken_down = true;
    s->unmounted = false;
    if (err) {
        err_copy(&s->err, err);
        step_end(s);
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

/* ---- programs ---- */

void step_run_tasks(struct step *s)
{
    for (size_t i = s->found.len; s->teardown && i > 0; i--) /* whoever is at a disk needs it, and takes it away */
        if (is_place_taken(s, s->found.items[i - 1].place))
            volume_tasks_remove(&s->found, i - 1);
    if (s->mounted && s->found.len && !s->err.code)
        err_set_reason(&s->err, -EAGAIN, "FailedMount", "%s is not mounted any more", s->found.items[0].place);
    if (s->err.code || s->cancelled || !s->found.len) {
        step_end(s);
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
    step_end(s);
}

void step_start_child(struct step *s, isolated_run_fn run, isolated_done_fn done)
{
    struct err err = ERR_INIT;

    s->stage = STEP_ISOLATED;
    s->child_started_ms = clock_boot_ms();
    if (isolated_start(&s->child, s->port->loop, ISOLATED_DEADLINE_MS, run, done, &err) < 0)
        done(&s->child, &(struct isolated_result){ .err = &err });
}

/* ---- the worker's part ---- */

static void volumes_on_torn_down(struct worker_job *job)
{
    struct step *s = container_of(job, struct step, job);

    if (s->has_external && s->unmounted)
        err_set(&s->err, -EBUSY, "file systems keep being mounted in the directory of pod %s", s->uid);
    if (s->has_external && !s->unmounted) {
        step_start_child(s, external_unmount_run, external_on_unmounted);
    } else if (is_to_take_down(s)) {
        s->stage = STEP_DRIVERS;
        csi_tear_down(s->port->csi, s->uid, volumes_on_taken_down, s);
    } else {
        step_run_tasks(s);
    }
}

static void volumes_work(struct step *s)
{
    SUBJECT_SCOPE(subject_of(s->uid)); /* Another pod's step may have started this one. */
    s->stage = STEP_WORKING;
    volume_tasks_done(&s->found);
    if (s->teardown)
        worker_submit(s->port->loop, WORKER_RUNTIME, &s->job, run_teardown, volumes_on_torn_down);
    else
        set_up_start(s);
}

void steps_start_queued(struct pod_volumes *v)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (s->stage == STEP_QUEUED && !is_busy(v, s))
            volumes_work(s);
    }
}

void step_queue(struct step *s)
{
    s->stage = STEP_QUEUED;
    if (!is_busy(s->port, s))
        volumes_work(s);
}

struct step *step_new(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    struct step *s = NEW(struct step);

    *s = (struct step){ .port = v, .uid = xstrdup(uid), .done = done, .user = user };
    loop_defer_init(&s->answer, v->loop, "volumes", volumes_on_answer);
    list_push_back(&v->steps, &s->node);
    return s;
}

static void cancel_step(struct step *s)
{
    s->cancelled = true;
    if (s->stage == STEP_MOUNTING)
        programs_cancel(&s->programs);
    if (s->stage != STEP_QUEUED && s->stage != STEP_ISOLATED)
        return;
    isolated_cancel(&s->child);
    err_set(&s->err, -ECANCELED, "cancelled");
    prepared_pod_update(s);
    step_finish_soon(s);
}

void pod_volumes_cancel(struct pod_volumes *v, const char *uid)
{
    struct step *s;

    if (v->csi) /* Drivers may be at work without a step. */
        csi_cancel(v->csi, uid);
    list_each(s, &v->steps, struct step, node) {
        if (!s->teardown && (s->done || s->is_detached) && str_eq(s->uid, uid))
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
    step_queue(s);
}

bool pod_volumes_need_drivers(const struct pod_volumes *v, const char *uid)
{
    return v->csi && csi_knows(v->csi, uid);
}

bool pod_volumes_are_unstaging(const struct pod_volumes *v)
{
    return v->csi && csi_is_unstaging(v->csi);
}

void pod_volumes_find_origins(const struct pod_volumes *v, const struct k8s_pod *pod, const struct fetched_set *claimed,
                              struct volume_origin *origins)
{
    volume_origins_find(v->settings->root_dir, pod, claimed, origins);
}

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    const struct volume_request request = { .root_dir = root_dir, .pod = pod };
    const struct k8s_volume *v = k8s_pod_find_volume(pod, volume);
    AUTO(free) char *path = v ? volume_mount_source(&request, v) : NULL;

    return arena_strdup(arena, path);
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
    content_check_init(v);
    return v;
}

void pod_volumes_on_damage(struct pod_volumes *v, void (*damaged)(void *user, const char *uid), void *user)
{
    v->on_damaged = damaged;
    v->damaged_user = user;
}

struct pod_volumes *pod_volumes_free(struct pod_volumes *v)
{
    struct step *s;

    if (!v)
        return NULL;
    list_each(s, &v->steps, struct step, node)
        s->done = NULL;
    v->on_damaged = NULL;
    loop_timer_stop(&v->content_check);
    volume_accesses_cancel(v);
    worker_drain(v->loop);
    content_expiries_free(v);
    list_each(s, &v->steps, struct step, node)
        step_free(s);
    map_destroy(&v->prepared, prepared_pod_free);
    free(v);
    return NULL;
}
