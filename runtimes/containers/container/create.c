/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates a container in these steps: the backend prepares it and chooses the method, the supervisor is looked up, the
 * record is written, a worker writes the bundle, the supervisor creates the process, and the pids are recorded. A
 * failure before the supervisor runs is a CreateContainerError and leaves nothing. A refusal by the runtime is stored,
 * and start reports it (container.c).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "container_private.h"
#include "init/init.h"
#include "selinux_labels/policy.h"

/* ---- the configuration ---- */

static const struct rt_mount *copy_mounts(struct arena *a, const struct rt_mount *from, size_t len)
{
    struct rt_mount *items = arena_copy(a, from, len * sizeof(*items));

    if (!items)
        return NULL;
    for (size_t i = 0; i < len; i++) {
        items[i].container_path = arena_strdup(a, items[i].container_path);
        items[i].host_path = arena_strdup(a, items[i].host_path);
        items[i].volume_name = arena_strdup(a, items[i].volume_name);
    }
    return items;
}

static const struct rt_device *copy_devices(struct arena *a, const struct rt_device *from, size_t len)
{
    struct rt_device *items = arena_copy(a, from, len * sizeof(*items));

    if (!items)
        return NULL;
    for (size_t i = 0; i < len; i++) {
        items[i].container_path = arena_strdup(a, items[i].container_path);
        items[i].host_path = arena_strdup(a, items[i].host_path);
        items[i].permissions = arena_strdup(a, items[i].permissions);
    }
    return items;
}

static void copy_security(struct arena *a, struct rt_security *s)
{
    s->add_capabilities = rt_strings_copy(a, &s->add_capabilities);
    s->drop_capabilities = rt_strings_copy(a, &s->drop_capabilities);
    s->username = arena_strdup(a, s->username);
    s->supplemental_groups =
        arena_copy(a, s->supplemental_groups, s->supplemental_groups_len * sizeof(*s->supplemental_groups));
    s->selinux = selinux_options_copy(a, &s->selinux);
    s->app_armor_profile = arena_strdup(a, s->app_armor_profile);
    s->seccomp_localhost_path = arena_strdup(a, s->seccomp_localhost_path);
    s->target_container_id = arena_strdup(a, s->target_container_id);
}

const void *container_copy_config(struct arena *a, const void *config)
{
    struct rt_container_config *to = arena_copy(a, config, sizeof(*to));

    if (!to)
        return NULL;
    to->sandbox_id = arena_strdup(a, to->sandbox_id);
    to->name = arena_strdup(a, to->name);
    to->image = arena_strdup(a, to->image);
    to->image_id = arena_strdup(a, to->image_id);
    to->command = rt_strings_copy(a, &to->command);
    to->args = rt_strings_copy(a, &to->args);
    to->working_dir = arena_strdup(a, to->working_dir);
    to->envs = rt_labels_copy(a, &(struct json_map){ to->envs, to->envs_len }).items;
    to->mounts = copy_mounts(a, to->mounts, to->mounts_len);
    to->devices = copy_devices(a, to->devices, to->devices_len);
    to->labels = rt_labels_copy(a, &to->labels);
    to->cdi_devices = rt_strings_copy(a, &to->cdi_devices);
    to->annotations = rt_labels_copy(a, &to->annotations);
    to->log_path = arena_strdup(a, to->log_path);
    to->resources = rt_resources_copy(a, &to->resources);
    copy_security(a, &to->security);
    to->stop_signal = arena_strdup(a, to->stop_signal);
    return to;
}

void container_describe(struct rt_objects *all, const void *config, struct arena *a, void *record)
{
    const struct rt_container_config *c = config;
    struct container_record *r = record;

    (void)all;
    r->sandbox_id = arena_strdup(a, c->sandbox_id);
    r->name = arena_strdup(a, c->name);
    r->attempt = c->attempt;
    r->image = arena_strdup(a, c->image);
    r->image_id = arena_strdup(a, c->image_id);
    r->labels = rt_labels_copy(a, &c->labels);
    r->annotations = rt_labels_copy(a, &c->annotations);
    r->resources = rt_resources_copy(a, &c->resources);
    r->cdi_devices = rt_strings_copy(a, &c->cdi_devices);
    r->seccomp_default = c->security.seccomp == RT_SECCOMP_RUNTIME_DEFAULT;
    r->seccomp_path = arena_strdup(a, c->security.seccomp_localhost_path);
    r->created_wall_ns = clock_wall_ns();
}

/* ---- the supervisor ---- */

/* A process that has already exited has no start time, which the exit watch detects. After any other error, the watch
 * would take a running process for one that has exited. */
static int read_start_time(int64_t pid, uint64_t *ret_ticks, struct err *err)
{
    const int r = pid > 0 ? proc_start_time((pid_t)pid, ret_ticks) : 0;

    return r < 0 && r != -ESRCH ? err_errno(err, -r, "read the start time of process %lld", (long long)pid) : 0;
}

static int record_supervisor_result(struct container *c, const char *program, const struct supervisor_result *result,
                                    struct err *err)
{
    struct container_record *r = &c->record;

    r->made = true;
    if (result->pid < 0) {
        r->refused = str_or(runtime_command_refusal(c->object.arena, program, result->message),
                            "the runtime refused the container");
        return 0;
    }
    r->pid = result->pid;
    r->conmon_pid = result->conmon_pid;
    container_chown_pipes(c, (pid_t)r->pid);
    if (container_method(c)->runtime == RT_RUNTIME_OCI) {
        init_reset_cpu_affinity((pid_t)r->pid); /* Older releases of crun and runc do not do this. */
        init_reset_priority((pid_t)r->pid);
    }
    const int code = read_start_time(r->pid, &r->pid_start_ticks, err);
    return code < 0 ? code : read_start_time(r->conmon_pid, &r->conmon_start_ticks, err);
}

static void create_on_supervisor(struct supervisor_launch *l, const struct supervisor_result *result,
                                 const struct err *err)
{
    struct container_operation *o = container_of(l, struct container_operation, launch);
    struct container *c = o->op.object;

    if (err) {
        err_copy(&o->op.err, err);
        rt_create_fail(&o->op);
        return;
    }
    int r = record_supervisor_result(c, o->bundle.program, result, &o->op.err);
    if (r >= 0)
        r = rt_object_save(c, &o->op.err);
    if (r < 0) {
        c->record.made = false;
        rt_create_fail(&o->op);
        return;
    }
    if (!c->record.refused) {
        exits_watch_container(c, false);
        container_update_sandbox(c);
        if (!result->in_cgroup)
            container_move_supervisor(c);
    }
    container_notify_plugins(c, NRI_POST_CREATE_CONTAINER);
    container_kind.view(&o->op);
}

static void create_launch(struct container_operation *o)
{
    const struct container *c = o->op.object;
    int r = 0;

    if (!o->launch.pid_path)
        r = supervisor_spawn(&o->launch, c, &o->bundle, o->supervisor, &o->op.err);
    if (r >= 0)
        r = supervisor_proceed(&o->launch, create_on_supervisor, &o->op.err);
    if (r < 0)
        rt_create_fail(&o->op);
}

/* ---- the bundle ---- */

static int create_container_log_dir(const char *log_path, struct err *err)
{
    effect("log folder");
    return path_mkdirs_parent(log_path, 0755, err);
}

static void write_bundle_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct container *c = o->op.object;

    if (rt_sandbox_limits_restore(&o->pod_limits, &o->op.err) == 0) {
        if (create_container_log_dir(c->record.log_path, &o->op.err) == 0)
            (void)o->bundler->make(&o->bundle, &o->op.err);
    }
}

static void write_bundle_done(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    struct container *c = o->op.object;
    void *user;

    if (o->bundle.user) {
        /* Only the status needs the user, so a failed copy is not an error. */
        if (json_copy(&rt_user_type, o->bundle.user, 0, c->object.arena, &user) == 0)
            c->record.user = user;
    }
    c->record.warning = arena_strdup(c->object.arena, o->bundle.warning);
    o->bundler->free(o->bundler->user, &o->bundle);
    /* The call was cancelled or has timed out, so the container is not launched. */
    if (o->op.err.code == 0 && o->op.task.reported)
        (void)err_set(&o->op.err, -ECANCELED, "cancelled");
    if (o->op.err.code < 0) {
        supervisor_launch_done(&o->launch);
        rt_create_fail(&o->op);
    } else {
        create_launch(o);
    }
}

static void write_bundle_adjust(struct rt_operation *op)
{
    container_adjust(container_of(op, struct container_operation, op), write_bundle_done);
}

static void write_bundle_attach(struct rt_operation *op)
{
    container_attach_external(container_of(op, struct container_operation, op), write_bundle_adjust);
}

static void create_abandon(struct container_operation *o)
{
    o->bundler->free(o->bundler->user, &o->bundle);
    rt_create_fail(&o->op);
}

/* If the runtime is missing as well, the error names both programs. */
static void find_conmon_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct rt_container_manager *s = ((const struct container *)op->object)->s;
    AUTO(free) char *path = NULL;

    if (rt_find_program(s->conmon, &path, &o->op.err) < 0)
        return;
    if (path) {
        o->supervisor = arena_strdup(o->op.arena, path);
        return;
    }
    AUTO(free) char *earlier = o->op.err.code ? xasprintf("%s; ", o->op.err.msg) : xstrdup("");
    err_clear(&o->op.err);
    (void)err_set(&o->op.err, -ENOENT, "%s%s is not installed: install the package conmon", earlier, s->conmon);
}

static int record_method(struct container_operation *o, struct container *c)
{
    if (o->op.err.code < 0)
        return o->op.err.code;
    if (o->op.task.reported)
        return err_set(&o->op.err, -ECANCELED, "cancelled");
    if (!o->bundle.method || !o->supervisor)
        return err_set(&o->op.err, -E2BIG, "the container's configuration is too large");
    c->record.runtime = arena_strdup(c->object.arena, o->bundle.runtime);
    if (!c->record.runtime)
        return err_set(&o->op.err, -E2BIG, "the container's configuration is too large");
    if (o->bundle.gvisor_pid && o->bundle.method->runtime != RT_RUNTIME_GVISOR)
        return err_set(&o->op.err, -ENOTSUP, "WebAssembly cannot run in a gVisor pod: use a WebAssembly RuntimeClass");
    c->record.method = o->bundle.method->name;
    return rt_object_begin(&o->op);
}

static void write_bundle(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    struct container *c = op->object;
    struct err ignored = ERR_INIT;

    if (record_method(o, c) < 0) {
        create_abandon(o);
        return;
    }
    o->bundle.has_plugins = nri_wants(c->s->nri, NRI_CREATE_CONTAINER) || nri_wants(c->s->nri, NRI_VALIDATE);
    rt_sandboxes_copy_limits(c->s->sandboxes, c->record.sandbox_id, op->arena, &o->pod_limits);
    if (o->bundle.gvisor_pid)
        gvisor_report_ignored(o);
    rt_operation_worker(op, WORKER_RUNTIME, write_bundle_run, write_bundle_attach);
    if (o->bundle.method->supervisor ==
        RT_SUPERVISOR_OARSMAN_RUN) /* create_launch() retries a failed spawn and reports it. */
        (void)supervisor_spawn(&o->launch, op->object, &o->bundle, o->supervisor, &ignored);
}

static void find_supervisor(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    if (o->bundle.method && o->bundle.method->supervisor == RT_SUPERVISOR_CONMON) {
        rt_operation_worker(op, WORKER_RUNTIME, find_conmon_run, write_bundle);
        return;
    }
    o->supervisor = ((const struct container *)op->object)->s->oarsman_run;
    write_bundle(op);
}

static void relabel_and_write_bundle(struct rt_operation *op)
{
    container_relabel(container_of(op, struct container_operation, op), find_supervisor);
}

/* ---- preparation, before anything is created ---- */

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

static int create_prepare(struct container_operation *o)
{
    struct container *c = o->op.object;
    struct container_record *r = &c->record;
    struct arena *a = c->object.arena;
    const struct rt_container_config *config = o->op.config;
    const struct rt_sandbox_place *place = rt_sandboxes_place(c->s->sandboxes, r->sandbox_id);
    const char *target_id = config->security.target_container_id;
    const struct container *target = target_id ? map_get(&c->s->objects.by_id, target_id) : NULL;
    char signal_name[SIGNAL_NAME_BYTES];
    int signum;

    if (!place || place->state != RT_SANDBOX_READY)
        return err_set(&o->op.err, -ENOENT, "sandbox %s is not ready", r->sandbox_id);
    r->log_path = arena_printf(a, "%s/%s", place->log_directory, config->log_path);
    r->cgroup_path = arena_printf(a, "%s/%s", place->cgroup_parent, r->id);
    AUTO(free) char *cgroup = rt_cgroup_name(c->s->cgroups, str_or(r->cgroup_path, ""));
    o->bundle = (struct rt_bundle){
        .arena = o->op.arena,
        .id = r->id,
        .dir = c->object.dir,
        .cgroup_path = arena_strdup(a, cgroup),
        .weights = c->s->weights,
        .oarsman_run_is_default = c->s->oarsman_run_is_default,
        .is_examined = o->bundle.is_examined,
        .data = o->bundle.data,
        .config = config,
        .place = place,
        .gvisor_pid = place->gvisor_pid,
        .pid = config->security.pid == RT_NS_TARGET ? RT_NS_TARGET : place->pid,
    };
    if (target && !target->exited)
        o->bundle.target_pid = target->record.pid;
    r->shares_pids = o->bundle.pid != RT_NS_CONTAINER && !place->gvisor_pid;
    if (arena_failed(a))
        return err_set(&o->op.err, -E2BIG, "the container's configuration is too large");
    if (choose_selinux_labels(&o->bundle, &o->op.err) < 0)
        return o->op.err.code;
    int code = RT_BUNDLE_NOT_MINE;
    for (size_t i = 0; code == RT_BUNDLE_NOT_MINE && i < c->s->bundlers_len; i++) {
        o->bundler = &c->s->bundlers[i];
        code = o->bundler->prepare(o->bundler->user, &o->bundle, &o->op.err);
    }
    o->bundle.place = NULL;
    if (code != 0)
        return code != RT_BUNDLE_NOT_MINE ? code : err_set(&o->op.err, -ENOTSUP, "no backend accepts the container");
    /* The stop signal is recorded in the API's spelling. An unknown name counts as no stop signal. */
    const char *name = str_or(config->stop_signal, o->bundle.image->stop_signal);
    if (name && signal_name_parse(name, &signum) == 0 && signal_name_print(signum, signal_name) == 0)
        r->stop_signal = arena_strdup(a, signal_name);
    return 0;
}

static void inspect_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    (void)o->bundler->inspect(&o->bundle, &op->err);
}

static void create_on_ready(struct rt_bundle *b, const struct err *err)
{
    struct container_operation *o = container_of(b, struct container_operation, bundle);

    o->op.task.early = NULL;
    rt_task_wait_end(&o->op.task);
    if (!err) {
        relabel_and_write_bundle(&o->op);
        return;
    }
    err_copy(&o->op.err, err);
    create_abandon(o);
}

static void create_on_cancel(struct rt_task *t)
{
    struct container_operation *o = container_of(t, struct container_operation, op.task);

    t->early = NULL;
    o->bundler->unawait(o->bundler->user, &o->bundle);
    (void)err_set(&o->op.err, -ECANCELED, "cancelled");
    create_abandon(o);
}

static void examine_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    (void)o->bundler->examine(&o->bundle, &op->err);
}

static void examine_done(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    if (op->err.code == 0 && op->task.reported)
        (void)err_set(&op->err, -ECANCELED, "cancelled");
    if (op->err.code < 0) {
        create_abandon(o);
        return;
    }
    o->bundle.is_examined = true;
    container_build(op);
}

void container_build(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const int code = create_prepare(o);

    if (code < 0 && o->bundle.is_examined && o->bundle.data) {
        create_abandon(o);
    } else if (code < 0) {
        rt_create_fail(op);
    } else if (code == RT_BUNDLE_NEEDS_EXAMINING) {
        rt_operation_worker(op, WORKER_RUNTIME, examine_run, examine_done);
    } else if (!o->bundle.runtime) {
        rt_operation_worker(op, WORKER_RUNTIME, inspect_run, relabel_and_write_bundle);
    } else if (o->bundler->await) {
        op->task.early = create_on_cancel;
        rt_task_wait_begin(&op->task, "compiling WebAssembly");
        o->bundler->await(o->bundler->user, &o->bundle, create_on_ready);
    } else {
        relabel_and_write_bundle(&o->op);
    }
}
