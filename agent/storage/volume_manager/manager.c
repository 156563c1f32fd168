/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manager.c - the queue of steps, and the teardown. set_up.c has the stages of a prepare and a refresh.
 *
 * A step runs in a fiber, and has these stages:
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
#include "base/fiber_child.h"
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

static void step_free(struct step *s)
{
    for (size_t i = 0; i < s->brought_len; i++)
        free(s->brought[i].path);
    free(s->brought);
    free(s->results);
    free(s->pending);
    free(s->task_numbers);
    free(s->publications);
    free(s->is_reported);
    if (s->waiting.loop)
        loop_timer_stop(&s->waiting);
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

static void step_answer(void *step)
{
    struct step *s = step;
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

void step_answer_soon(struct step *s)
{
    s->stage = STEP_ANSWERING;
    s->fiber = fiber_start_detached(s->port->loop, "volumes", step_answer, s);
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

void steps_start_queued(struct pod_volumes *v)
{
    struct step *s;

    list_each(s, &v->steps, struct step, node) {
        if (s->stage == STEP_QUEUED && !is_busy(v, s)) {
            s->stage = STEP_WORKING;
            fiber_wake(s->fiber);
        }
    }
}

static int wait_for_turn(struct step *s)
{
    s->stage = is_busy(s->port, s) ? STEP_QUEUED : STEP_WORKING;
    while (s->stage == STEP_QUEUED && !fiber_is_cancelled())
        (void)fiber_wait();
    return fiber_check_cancelled(&s->err);
}

static void step_main(void *user)
{
    struct step *s = user;

    s->fiber = fiber_current();
    if (wait_for_turn(s) == 0 && s->run(s) >= 0)
        (void)fiber_check_cancelled(&s->err);

    prepared_pod_update(s);
    step_answer(s);
}

void step_start(struct step *s, int (*run)(struct step *s))
{
    SUBJECT_SCOPE(subject_of(s->uid));

    s->run = run;
    fiber_spawn(NULL, s->port->loop, "volumes", step_main, s);
}

struct step *step_new(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    struct step *s = NEW(struct step);

    *s = (struct step){ .port = v, .uid = xstrdup(uid), .done = done, .user = user };
    list_push_back(&v->steps, &s->node);
    return s;
}

/* ---- children, drivers and programs ---- */

int step_run_child(struct step *s, fiber_worker_fn run, struct buf *output, struct err *err)
{
    s->stage = STEP_ISOLATED;
    s->child_started_ms = clock_boot_ms();
    steps_start_queued(s->port); /* A refresh waits only while a step is in STEP_WORKING. */
    return fiber_run_isolated(ISOLATED_DEADLINE_MS, run, s, output, err);
}

/* The step continues at once, while the state that the callback reports is current. */
static void step_resume(struct step *s)
{
    fiber_event_set(&s->callback);
    fiber_wake_now(s->fiber);
}

/* Drivers and programs are cancelled through their own functions, and then still call back. */
static void step_wait_for_callback(struct step *s)
{
    FIBER_UNCANCELLABLE;

    (void)fiber_event_wait(&s->callback);
    s->callback.is_set = false;
}

void step_on_drivers(void *user, const struct err *err)
{
    struct step *s = user;

    err_copy(&s->drivers_err, err);
    step_resume(s);
}

void step_wait_for_drivers(struct step *s)
{
    s->stage = STEP_DRIVERS;
    step_wait_for_callback(s);
}

static void step_on_programs(struct programs *p)
{
    step_resume(container_of(p, struct step, programs));
}

int step_run_programs(struct step *s)
{
    int r = fiber_check_cancelled(&s->err);
    if (r < 0)
        return r;

    if (is_busy(s->port, s)) {
        r = wait_for_turn(s);
        return r < 0 ? r : STEP_HAS_WAITED;
    }

    s->stage = STEP_MOUNTING;
    s->programs = (struct programs){ .todo = s->found, .deadline_ms = PROGRAM_DEADLINE_MS, .done = step_on_programs };
    s->found = (struct volume_tasks){ .len = 0 };
    programs_start(&s->programs, s->port->loop);
    step_wait_for_callback(s);

    if (s->is_detached)
        mounts_store_late_results(s);
    return fiber_check_cancelled(&s->err);
}

/* ---- the teardown ---- */

/* Returns VOLUMES_EXTERNAL_MOUNTS, and does nothing, if there are any. */
static int remove_own_volumes(void *user, struct err *err)
{
    struct step *s = user;
    const char *root_dir = s->port->settings->root_dir;

    s->has_released = !s->has_taken_down && volumes_have_drivers(root_dir, s->uid);
    if (s->has_released)
        return volumes_unmount(root_dir, s->uid, VOLUMES_KEEP_DRIVERS, err);

    const int r = volumes_teardown(root_dir, s->uid, err);
    if (r == 0)
        volumes_unused(root_dir, &s->found);
    return r;
}

static int unmount_external_volumes(void *user, struct err *err)
{
    const struct step *s = user;
    const unsigned flags = VOLUMES_ALSO_EXTERNAL | (s->has_released ? VOLUMES_KEEP_DRIVERS : 0);

    return volumes_unmount(s->port->settings->root_dir, s->uid, flags, err);
}

static int remove_on_worker(struct step *s)
{
    s->stage = STEP_WORKING;
    volume_tasks_done(&s->found);
    return fiber_run_on_worker(WORKER_RUNTIME, remove_own_volumes, s, &s->err);
}

static int remove_volumes(struct step *s)
{
    int r = remove_on_worker(s);
    if (r != VOLUMES_EXTERNAL_MOUNTS)
        return r;

    r = step_run_child(s, unmount_external_volumes, NULL, &s->err);
    if (r < 0) {
        log_warn(mod, "cannot unmount a pod's volumes, retrying", "uid=%s error=" LOG_Q, s->uid, LOG_QUOTE(s->err.msg));
        return r;
    }

    r = remove_on_worker(s);
    if (r == VOLUMES_EXTERNAL_MOUNTS)
        return err_set(&s->err, -EBUSY, "file systems keep being mounted in the directory of pod %s", s->uid);
    return r;
}

/* A pod may have been about to get volumes, and none is there. */
static bool needs_drivers(const struct step *s)
{
    return s->port->csi && !s->has_taken_down && (s->has_released || csi_knows(s->port->csi, s->uid));
}

static int remove_volumes_with_drivers(struct step *s)
{
    const int r = remove_volumes(s);
    if (r < 0 || fiber_is_cancelled() || !needs_drivers(s))
        return r;

    csi_tear_down(s->port->csi, s->uid, step_on_drivers, s);
    step_wait_for_drivers(s);
    err_copy(&s->err, &s->drivers_err);
    if (s->err.code)
        return s->err.code;

    s->has_taken_down = true;
    return remove_volumes(s);
}

static int tear_down(struct step *s)
{
    int r;

    do {
        r = remove_volumes_with_drivers(s);
        if (r < 0)
            return r;

        for (size_t i = s->found.len; i > 0; i--) /* Another step that uses a disk needs it, and will unmount it. */
            if (is_place_taken(s, s->found.items[i - 1].place))
                volume_tasks_remove(&s->found, i - 1);
        if (s->found.len == 0)
            return 0;

        r = step_run_programs(s);
    } while (r == STEP_HAS_WAITED);

    for (size_t i = 0; i < s->programs.todo.len; i++) {
        const struct err *err = &s->programs.todo.items[i].err;

        if (err->code) /* The next teardown retries, because nothing of this pod is left. */
            log_warn(mod, "cannot unmount a disk", "error=" LOG_Q, LOG_QUOTE(err->msg));
    }
    return r;
}

/* ---- the provider ---- */

static void cancel_step(struct step *s)
{
    s->cancelled = true;
    fiber_cancel(s->fiber);
    if (s->stage == STEP_MOUNTING)
        programs_cancel(&s->programs);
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
    step_start(s, tear_down);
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
    list_each(s, &v->steps, struct step, node) {
        s->done = NULL;
        fiber_cancel(s->fiber);
    }
    v->on_damaged = NULL;
    loop_timer_stop(&v->content_check);
    worker_drain(v->loop);

    list_each(s, &v->steps, struct step, node) /* It stops waiting for drivers and programs, and frees itself. */
        step_resume(s);
    fiber_group_cancel_now(&v->fibers);
    map_destroy(&v->prepared, prepared_pod_free);
    free(v);
    return NULL;
}
