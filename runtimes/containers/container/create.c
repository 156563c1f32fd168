/* SPDX-License-Identifier: Apache-2.0 */
/*
 * create.c - creates a container. rt_container_create(), at the end, names the steps in the order of this file.
 *
 * A failure is a CreateContainerError, and rt_container_destroy() then removes whatever has been created. A refusal by
 * the runtime is no failure: it is recorded, and the start reports it (start.c).
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "container_private.h"
#include "init/init.h"
#include "selinux_labels/policy.h"

static int config_too_large(struct err *err)
{
    return err_set(err, -E2BIG, "the container's configuration is too large");
}

/* ---- the backend ---- */

static int choose_selinux_labels(struct rt_bundle *b, struct err *err)
{
    const struct selinux_defaults *defaults = selinux_policy_defaults();

    if (!b->place->selinux_level)
        return 0;
    if (!defaults)
        return err_set(err, -EPERM, "the pod has SELinux labels, but the agent no longer runs under its policy module");
    return selinux_labels_choose(defaults, &b->config->security.selinux, b->place->selinux_level, b->arena, &b->selinux,
                                 err);
}

static int describe_bundle(struct container_creation *creation, struct err *err)
{
    struct container *c = creation->container;
    struct container_record *r = &c->record;
    struct arena *a = c->object.arena;
    struct rt_bundle *b = &creation->bundle;
    const struct rt_container_config *config = creation->config;
    const struct rt_sandbox_place *place = rt_sandboxes_place(c->s->sandboxes, r->sandbox_id);
    const char *target_id = config->security.target_container_id;
    const struct container *target = target_id ? map_get(&c->s->objects.by_id, target_id) : NULL;

    if (!place || place->state != RT_SANDBOX_READY)
        return err_set(err, -ENOENT, "sandbox %s is not ready", r->sandbox_id);
    r->log_path = arena_printf(a, "%s/%s", place->log_directory, config->log_path);
    r->cgroup_path = arena_printf(a, "%s/%s", place->cgroup_parent, r->id);

    AUTO(free) char *cgroup = rt_cgroup_name(c->s->cgroups, str_or(r->cgroup_path, ""));
    *b = (struct rt_bundle){
        .arena = creation->arena,
        .id = r->id,
        .dir = c->object.dir,
        .cgroup_path = arena_strdup(a, cgroup),
        .weights = c->s->weights,
        .oarsman_run_is_default = c->s->oarsman_run_is_default,
        .is_examined = b->is_examined,
        .data = b->data,
        .config = config,
        .place = place,
        .gvisor_pid = place->gvisor_pid,
        .pid = config->security.pid == RT_NS_TARGET ? RT_NS_TARGET : place->pid,
    };
    if (target && !target->exited)
        b->target_pid = target->record.pid;
    r->shares_pids = b->pid != RT_NS_CONTAINER && !place->gvisor_pid;
    if (arena_failed(a))
        return config_too_large(err);
    return choose_selinux_labels(b, err);
}

/* Returns 0 once a backend has accepted the container, or RT_BUNDLE_NEEDS_EXAMINING. */
static int offer_to_bundlers(struct container_creation *creation, struct err *err)
{
    const struct rt_container_manager *s = creation->container->s;
    int r = describe_bundle(creation, err);

    if (r < 0)
        return r;

    creation->bundler = NULL; /* prepare() releases its data unless it succeeds. */
    for (const struct rt_bundler *bundler = s->bundlers; bundler < s->bundlers + s->bundlers_len; bundler++) {
        r = bundler->prepare(bundler->user, &creation->bundle, err);
        if (r < 0)
            return r;
        if (r != RT_BUNDLE_NOT_MINE) {
            creation->bundler = bundler;
            creation->bundle.place = NULL;
            return r;
        }
    }
    return err_set(err, -ENOTSUP, "no backend accepts the container");
}

static int examine_on_worker(void *user, struct err *err)
{
    struct container_creation *creation = user;

    return creation->bundler->examine(&creation->bundle, err);
}

static int choose_bundler(struct container_creation *creation, struct err *err)
{
    int r = offer_to_bundlers(creation, err);

    if (r != RT_BUNDLE_NEEDS_EXAMINING)
        return r;
    r = fiber_run_on_worker(WORKER_RUNTIME, examine_on_worker, creation, err);
    if (r < 0)
        return r;
    creation->bundle.is_examined = true;
    return offer_to_bundlers(creation, err);
}

static void release_bundler(struct container_creation *creation)
{
    const struct rt_bundler *bundler = TAKE_PTR(creation->bundler);

    if (bundler)
        bundler->free(bundler->user, &creation->bundle);
}

/* ---- the programs: the runtime, a compiled module, and the supervisor ---- */

static bool needs_conmon(const struct rt_bundle *b)
{
    return b->method && b->method->supervisor == RT_SUPERVISOR_CONMON;
}

static int find_conmon_on_worker(void *user, struct err *err)
{
    struct container_creation *creation = user;
    const char *conmon = creation->container->s->conmon;
    AUTO(free) char *path = NULL;
    const int r = rt_find_program(conmon, &path, err);

    if (r < 0)
        return r;
    if (!path)
        return err_set(err, -ENOENT, "%s is not installed: install the package conmon", conmon);
    creation->supervisor = arena_strdup(creation->arena, path);
    return 0;
}

/* If conmon is missing as well as the runtime, the error names both programs. */
static int inspect_on_worker(void *user, struct err *err)
{
    struct container_creation *creation = user;
    struct err conmon_err = ERR_INIT;
    const int r = creation->bundler->inspect(&creation->bundle, err);

    if (r >= 0 || !needs_conmon(&creation->bundle))
        return r;
    if (find_conmon_on_worker(creation, &conmon_err) != -ENOENT)
        return r;
    AUTO(free) char *runtime_message = xstrdup(err->msg);
    return err_set(err, -ENOENT, "%s; %s", runtime_message, conmon_err.msg);
}

static void on_compiled(struct rt_bundle *b, const struct err *err)
{
    struct container_creation *creation = container_of(b, struct container_creation, bundle);

    err_copy(&creation->ready_err, err);
    fiber_event_set(&creation->ready);
}

static int wait_for_compilation(struct container_creation *creation, struct err *err)
{
    const struct rt_bundler *bundler = creation->bundler;
    int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;

    rt_task_wait_begin(creation->task, "compiling WebAssembly");
    bundler->await(bundler->user, &creation->bundle, on_compiled);
    r = fiber_event_wait(&creation->ready);
    rt_task_wait_end(creation->task);

    if (r < 0) {
        bundler->unawait(bundler->user, &creation->bundle);
        return fiber_check_cancelled(err);
    }
    err_copy(err, &creation->ready_err);
    return creation->ready_err.code;
}

static int prepare_runtime(struct container_creation *creation, struct err *err)
{
    assert(creation->bundler);
    if (!creation->bundle.runtime)
        return fiber_run_on_worker(WORKER_RUNTIME, inspect_on_worker, creation, err);
    if (creation->bundler->await)
        return wait_for_compilation(creation, err);
    return 0;
}

static int find_supervisor(struct container_creation *creation, struct err *err)
{
    if (needs_conmon(&creation->bundle))
        return fiber_run_on_worker(WORKER_RUNTIME, find_conmon_on_worker, creation, err);
    creation->supervisor = creation->container->s->oarsman_run;
    return 0;
}

/* ---- the first record ---- */

/* It gets the API's spelling. An unknown name counts as no stop signal. */
static void record_stop_signal(struct container *c, const char *name)
{
    char spelling[SIGNAL_NAME_BYTES];
    int signum;

    if (name && signal_name_parse(name, &signum) == 0 && signal_name_print(signum, spelling) == 0)
        c->record.stop_signal = arena_strdup(c->object.arena, spelling);
}

static int write_first_record(struct container_creation *creation, struct err *err)
{
    struct container *c = creation->container;
    const struct rt_bundle *b = &creation->bundle;
    const int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;

    record_stop_signal(c, str_or(creation->config->stop_signal, b->image->stop_signal));
    c->record.runtime = arena_strdup(c->object.arena, b->runtime);
    if (!b->method || !creation->supervisor || !c->record.runtime)
        return config_too_large(err);
    if (b->gvisor_pid && b->method->runtime != RT_RUNTIME_GVISOR)
        return err_set(err, -ENOTSUP, "WebAssembly cannot run in a gVisor pod: use a WebAssembly RuntimeClass");
    c->record.method = b->method->name;
    return rt_object_begin(c, err);
}

/* ---- the bundle ---- */

static int write_bundle_on_worker(void *user, struct err *err)
{
    struct container_creation *creation = user;
    int r = rt_sandbox_limits_restore(&creation->pod_limits, err);

    if (r < 0)
        return r;
    effect("log folder");
    r = path_mkdirs_parent(creation->container->record.log_path, 0755, err);
    if (r < 0)
        return r;
    return creation->bundler->make(&creation->bundle, err);
}

/* launch_supervisor() retries a failed spawn, and reports it. */
static void spawn_supervisor_early(void *user)
{
    struct container_creation *creation = user;

    (void)supervisor_spawn(&creation->launch, creation->container, &creation->bundle, creation->supervisor,
                           &(struct err)ERR_INIT);
}

/* oarsman-run starts up meanwhile, and then waits for supervisor_proceed(). */
static int write_bundle(struct container_creation *creation, struct err *err)
{
    const struct container *c = creation->container;
    struct rt_bundle *b = &creation->bundle;
    struct fiber *spawner = NULL;

    b->has_plugins = nri_wants(c->s->nri, NRI_CREATE_CONTAINER) || nri_wants(c->s->nri, NRI_VALIDATE);
    rt_sandboxes_copy_limits(c->s->sandboxes, c->record.sandbox_id, creation->arena, &creation->pod_limits);
    if (b->gvisor_pid)
        gvisor_report_ignored(b, &creation->pod_limits.pod.limits);

    if (b->method->supervisor == RT_SUPERVISOR_OARSMAN_RUN)
        spawner = fiber_start(fiber_loop(), "spawn supervisor", spawn_supervisor_early, creation);
    const int r = fiber_run_on_worker(WORKER_RUNTIME, write_bundle_on_worker, creation, err);
    fiber_free(spawner);
    return r;
}

/* Only the status needs these two, so a failed copy is not an error. */
static void record_user_and_warning(struct container *c, const struct rt_bundle *b)
{
    void *user;

    if (b->user && json_copy(&rt_user_type, b->user, 0, c->object.arena, &user) == 0)
        c->record.user = user;
    c->record.warning = arena_strdup(c->object.arena, b->warning);
}

/* ---- the process ---- */

/* This is the last chance for a cancellation. Once the supervisor proceeds, the creation runs to its end. */
static int launch_supervisor(struct container_creation *creation, struct err *err)
{
    int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;
    if (!creation->launch.is_spawned) {
        r = supervisor_spawn(&creation->launch, creation->container, &creation->bundle, creation->supervisor, err);
        if (r < 0)
            return r;
    }
    return supervisor_proceed(&creation->launch, creation->container, err);
}

/* A process that has already exited has no start time, which the exit watch detects. After any other error, the watch
 * would take a running process for one that has exited. */
static int read_start_time(int64_t pid, uint64_t *ret_ticks, struct err *err)
{
    const int r = pid > 0 ? proc_start_time((pid_t)pid, ret_ticks) : 0;

    return r < 0 && r != -ESRCH ? err_errno(err, -r, "read the start time of process %lld", (long long)pid) : 0;
}

static int take_over_processes(struct container *c, const struct supervisor_result *result, struct err *err)
{
    struct container_record *record = &c->record;

    record->pid = result->pid;
    record->conmon_pid = result->conmon_pid;
    container_chown_pipes(c, (pid_t)record->pid);
    if (container_method(c)->runtime == RT_RUNTIME_OCI) {
        init_reset_cpu_affinity((pid_t)record->pid); /* Older releases of crun and runc do not do this. */
        init_reset_priority((pid_t)record->pid);
    }

    const int r = read_start_time(record->pid, &record->pid_start_ticks, err);
    if (r < 0)
        return r;
    return read_start_time(record->conmon_pid, &record->conmon_start_ticks, err);
}

static int write_final_record(struct container *c, const char *program, const struct supervisor_result *result,
                              struct err *err)
{
    int r = 0;

    if (result->pid > 0)
        r = take_over_processes(c, result, err);
    else
        c->record.refused = str_or(runtime_command_refusal(c->object.arena, program, result->message),
                                   "the runtime refused the container");
    if (r < 0)
        return r;

    c->record.made = true;
    r = rt_object_save(c, err);
    if (r < 0)
        c->record.made = false;
    return r;
}

static void watch_processes(struct container *c, const struct supervisor_result *result)
{
    if (c->record.refused)
        return;
    exits_watch_container(c, false);
    container_update_sandbox(c);
    if (!result->in_cgroup)
        container_move_supervisor(c);
}

/* ---- all steps ---- */

static void container_creation_done(struct container_creation *creation)
{
    release_bundler(creation);
    supervisor_launch_done(&creation->launch);
}
DEFINE_CLEANUP_DONE(struct container_creation, container_creation_done)

int rt_container_create(void *object, const void *config, struct rt_operation *o, struct err *err)
{
    struct container *c = object;
    AUTO(container_creation_done)
    struct container_creation creation = { .container = c, .config = config, .task = &o->task, .arena = o->arena };

    int r = choose_bundler(&creation, err);
    if (r < 0)
        return r;
    r = prepare_runtime(&creation, err);
    if (r < 0)
        return r;
    r = container_relabel(&creation, err);
    if (r < 0)
        return r;
    r = find_supervisor(&creation, err);
    if (r < 0)
        return r;

    r = write_first_record(&creation, err); /* Nothing has been created before this. */
    if (r < 0)
        return r;
    r = write_bundle(&creation, err);
    if (r < 0)
        return r;
    r = container_attach_external(&creation, err);
    if (r < 0)
        return r;
    r = container_adjust(&creation, err); /* NRI plugins */
    if (r < 0)
        return r;
    record_user_and_warning(c, &creation.bundle);
    release_bundler(&creation);

    r = launch_supervisor(&creation, err);
    if (r < 0)
        return r;
    r = write_final_record(c, creation.bundle.program, &creation.launch.result, err);
    if (r < 0)
        return r;
    watch_processes(c, &creation.launch.result);
    container_notify_plugins(c, NRI_POST_CREATE_CONTAINER);
    return 0;
}
