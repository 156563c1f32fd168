/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "container_private.h"

#define EXIT_START_ERROR 128
#define EXIT_UNKNOWN     137
#define KILL_TIMEOUT_MS  10000
#define RETRY_MS         1000
#define RECENT_START_NS  (5 * NS_PER_S)

/* ---- state ---- */

enum rt_container_state container_state(const struct container *c)
{
    const struct container_record *r = &c->record;

    if (!r->made)
        return RT_CONTAINER_NONE;
    if (r->refused)
        return c->start_requested || r->starting_wall_ns ? RT_CONTAINER_EXITED : RT_CONTAINER_CREATED;
    if (c->exited)
        return RT_CONTAINER_EXITED;
    return r->started_wall_ns ? RT_CONTAINER_RUNNING : RT_CONTAINER_CREATED;
}

bool container_is_alive(const struct container *c)
{
    return c->record.made && !c->record.refused && !c->exited;
}

const struct rt_method *container_method(const struct container *c)
{
    return rt_method_of_record(c->record.method);
}

/* Fills in the exit status, with the reasons that the Kubernetes API uses. */
static void container_show_exit(const struct container *c, struct rt_container *v)
{
    if (!v->started_wall_ns && !c->record.refused) /* The container exited before the runtime reported its start. */
        v->started_wall_ns = c->record.starting_wall_ns;
    /* The exit file's mtime is that of the last clock tick, which can be earlier than the start. */
    v->finished_wall_ns = c->finished_wall_ns > v->started_wall_ns ? c->finished_wall_ns : v->started_wall_ns;
    v->exit_code = c->exit_code;
    v->oom_killed = c->oom_killed;
    if (c->record.refused) {
        v->exit_code = EXIT_START_ERROR;
        v->oom_killed = false;
        v->reason = "StartError";
        v->message = c->record.refused;
        v->finished_wall_ns = c->record.starting_wall_ns;
    } else if (c->exit_unknown) {
        v->exit_code = EXIT_UNKNOWN;
        v->reason = "ContainerStatusUnknown";
        v->message = "The container ended while its supervisor was dead: its exit code is not known";
    } else if (c->oom_killed) {
        v->reason = "OOMKilled";
    } else {
        v->reason = c->exit_code == 0 ? "Completed" : "Error";
    }
}

struct rt_container container_show(const struct container *c)
{
    _Static_assert(offsetof(struct container_record, annotations) - offsetof(struct container_record, id) ==
                       offsetof(struct rt_container, annotations),
                   "a record holds a container");
    struct rt_container v = *(const struct rt_container *)(const void *)&c->record.id;

    v.state = container_state(c);
    /* A container from before records named a method counts as unsupervised too, so that the agent restarts it. */
    v.unsupervised = v.state == RT_CONTAINER_RUNNING && (c->supervisor_lost || !c->record.method);
    if (c->exited)
        v.pid = 0;
    if (v.state == RT_CONTAINER_EXITED)
        container_show_exit(c, &v);
    return v;
}

static int container_report(const void *object, struct rt_task *t)
{
    const struct rt_container view = container_show(object);

    return rt_task_succeed(t, &view);
}

int container_wait_for_exit(struct container *c, struct err *err)
{
    while (!c->exited)
        if (fiber_queue_wait(&c->exit_waiters) < 0)
            return fiber_check_cancelled(err);
    return 0;
}

/* A container that has exited can be removed while its pod sleeps. */
static bool container_operation_is_ready(struct rt_task *t)
{
    const struct container *c = container_of(t, struct rt_operation, task)->object;

    if (!c || c->exited)
        return true;
    return rt_sandboxes_hold_awake(c->s->sandboxes, c->record.sandbox_id, &t->hold_fd);
}

struct rt_op *container_once_awake(struct rt_operation *o)
{
    return rt_op_when_ready(&o->task.op, container_operation_is_ready);
}

/* ---- signals ---- */

int container_signal(const struct container *c, int signum)
{
    AUTO(close) int fd = -1;
    int r = proc_open((pid_t)c->record.pid, c->record.pid_start_ticks, &fd);

    if (r < 0)
        return r;
    return syscall(SYS_pidfd_send_signal, fd, signum, NULL, 0) < 0 ? -errno : 0;
}

/* A signal that could not be sent is retried, unless a later one replaces it. */
static void container_send_signal(struct container *c, int signum)
{
    const int r = container_signal(c, signum);

    c->retries.signal = r < 0 && r != -ESRCH ? signum : 0;
    if (c->retries.signal)
        container_retry_later(c);
    /* This is recorded afterwards, because a repeated stop signal is better than none. */
    if (r >= 0 && signum != SIGKILL) {
        c->record.stop_signal_sent = true;
        container_save(c);
    }
}

struct background { /* This job owns copies of its inputs, because nothing waits for it. */
    struct worker_job job;
    struct list node;
    struct container *container; /* NULL: it has been removed */
    bool *retry;                 /* the step's flag in container->retries */
    int result;
    struct rt_cgroups *cgroups;
    char *cgroup, **files;
    pid_t pid;
};

static struct background *background_new(struct container *c, bool *retry)
{
    struct background *b = NEW(struct background);

    b->container = c;
    b->retry = retry;
    list_push_back(&c->jobs, &b->node);
    return b;
}

static void background_done(struct worker_job *job)
{
    struct background *b = container_of(job, struct background, job);

    if (b->container && errno_is_transient(b->result)) {
        *b->retry = true;
        container_retry_later(b->container);
    }
    list_remove(&b->node);
    strv_free(b->files);
    free(b->cgroup);
    free(b);
}

/* After a timeout, the container's removal repeats the kill. */
static void background_kill_cgroup(struct worker_job *job)
{
    struct background *b = container_of(job, struct background, job);

    effect("kill group");
    b->result = rt_cgroup_kill(b->cgroups, b->cgroup, KILL_TIMEOUT_MS, NULL);
}

void container_kill_cgroup(struct container *c)
{
    struct background *b;

    if (container_is_in_gvisor(c)) {
        c->retries.kill_cgroup = errno_is_transient(gvisor_kill(c, 0));
        if (c->retries.kill_cgroup)
            container_retry_later(c);
        return;
    }
    if (!c->s->cgroups || str_empty(c->record.cgroup_path))
        return;
    b = background_new(c, &c->retries.kill_cgroup);
    b->cgroups = c->s->cgroups;
    b->cgroup = xstrdup(c->record.cgroup_path);
    SUBJECT_SCOPE(rt_object_subject(&c->object));
    worker_submit(c->s->loop, WORKER_RUNTIME, &b->job, background_kill_cgroup, background_done);
}

static void move_process(struct worker_job *job)
{
    struct background *b = container_of(job, struct background, job);
    char pid[16];

    (void)snprintf(pid, sizeof(pid), "%d", (int)b->pid);
    effect("move conmon");
    if (path_presence(b->files[0], NULL) == PATH_ABSENT)
        b->result = rt_cgroup_make(b->cgroups, b->cgroup, NULL, NULL);
    for (size_t i = 0; i < strv_len(b->files) && !errno_is_transient(b->result); i++)
        b->result = file_write_value(AT_FDCWD, b->files[i], pid, NULL);
}

void container_move_supervisor(struct container *c)
{
    struct background *b;

    if (strv_len(c->s->supervisor_v2_files) == 0 || c->record.conmon_pid <= 0 || c->exited || c->supervisor_lost)
        return;
    b = background_new(c, &c->retries.move_supervisor);
    b->files = strv_copy((const char *const *)c->s->supervisor_v2_files);
    b->pid = (pid_t)c->record.conmon_pid;
    b->cgroups = c->s->cgroups;
    b->cgroup = xstrdup(c->s->supervisor_cgroup);
    SUBJECT_SCOPE(rt_object_subject(&c->object));
    worker_submit(c->s->loop, WORKER_RUNTIME, &b->job, move_process, background_done);
}

void container_kill(struct container *c)
{
    effect("kill container");
    container_send_signal(c, SIGKILL);
    if (c->record.shares_pids)
        container_kill_cgroup(c);
}

static void container_on_kill_timer(struct loop_timer *t)
{
    container_kill(container_of(t, struct container, kill_timer));
}

void container_chown_pipes(const struct container *c, pid_t pid)
{
    const struct rt_sandbox_place *sandbox = rt_sandboxes_place(c->s->sandboxes, c->record.sandbox_id);
    const struct rt_user *user = c->record.user;

    if (!sandbox || !sandbox->users.len || !user)
        return;
    for (int fd = 0; fd < 3; fd++) {
        char path[64];
        struct stat st;

        (void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
        if (stat(path, &st) == 0 && S_ISFIFO(st.st_mode))
            (void)!chown(path, sandbox->users.first + (uid_t)user->uid, sandbox->users.first + (gid_t)user->gid);
    }
}

/* ---- retries ---- */

void container_retry_later(struct container *c)
{
    if (!c->object.gone && !loop_timer_running(&c->retry_timer))
        loop_timer_start(&c->retry_timer, RETRY_MS);
}

void container_save(struct container *c)
{
    c->retries.save = rt_object_save(c, NULL) < 0;
    if (c->retries.save)
        container_retry_later(c);
}

static void container_on_retry_timer(struct loop_timer *t)
{
    struct container *c = container_of(t, struct container, retry_timer);
    const struct container_retries due = c->retries;

    c->retries = (struct container_retries){ .signal = 0 };
    if (due.signal)
        container_send_signal(c, due.signal);
    if (due.save)
        container_save(c);
    if (due.kill_cgroup)
        container_kill_cgroup(c);
    if (due.move_supervisor)
        container_move_supervisor(c);
    if (due.report_log_error)
        exits_report_log_error(c);
    if (due.write_exit_file)
        exits_write_file(c);
    if (due.watch)
        exits_watch_container(c, false);
}

/* ---- the callbacks of struct rt_kind ---- */

JSON_TYPE(container_record, CONTAINER_RECORD_FIELDS);

static char *container_identity(const void *record)
{
    const struct container_record *r = record;

    return r->sandbox_id && r->name ? xasprintf("%s/%s#%u", r->sandbox_id, r->name, r->attempt) : NULL;
}

static const char *container_pod_uid(const void *record)
{
    return json_map_get(&((const struct container_record *)record)->labels, RT_LABEL_POD_UID);
}

struct occupancy {
    const char *sandbox_id;
    bool is_occupied;
};

static void add_to_occupancy(void *user, void *item)
{
    struct occupancy *occupancy = user;
    const struct container *c = item;

    occupancy->is_occupied |= container_is_alive(c) && str_eq(c->record.sandbox_id, occupancy->sandbox_id);
}

void container_update_sandbox(const struct container *c)
{
    struct occupancy occupancy = { c->record.sandbox_id, container_is_alive(c) };

    rt_by_pod_each(&c->s->objects.by_pod, container_pod_uid(&c->record), add_to_occupancy, &occupancy);
    rt_sandboxes_set_occupied(c->s->sandboxes, occupancy.sandbox_id, occupancy.is_occupied);
}

static bool container_comes_before(const void *a, const void *b)
{
    const struct container_record *x = &((const struct container *)a)->record,
                                  *y = &((const struct container *)b)->record;
    int order = strcmp(x->name, y->name);

    return order < 0 || (order == 0 && x->attempt > y->attempt);
}

static void container_init(void *object)
{
    struct container *c = object;

    c->s = container_of(c->object.all, struct rt_container_manager, objects);
    c->watch_fd = c->init_fd = -1;
    c->nri_phase = c->record.made ? NRI_ANNOUNCED : NRI_UNANNOUNCED;
    fiber_queue_init(&c->exit_waiters);
    list_init(&c->jobs);
    loop_timer_init(&c->retry_timer, c->s->loop, "container retry", container_on_retry_timer);
    loop_timer_init(&c->kill_timer, c->s->loop, "container kill", container_on_kill_timer);
    stuck_supervisor_init(c);
}

static void container_unwatch(void *object)
{
    struct container *c = object;
    struct background *b;

    exits_unwatch_container(c);
    if (c->init_fd >= 0)
        (void)close(TAKE_FD(c->init_fd));
    loop_timer_stop(&c->kill_timer);
    loop_timer_stop(&c->retry_timer);
    list_each(b, &c->jobs, struct background, node) {
        b->container = NULL;
        list_remove(&b->node);
    }
}

static void container_done(void *object)
{
    rt_container_unref(((struct container *)object)->seen);
    arena_unref(((struct container *)object)->resources_arena);
}

/* Adoption verifies the record. Pids are checked against their start times. If a start was in progress, the runtime is
 * queried, because only the runtime knows whether it took place. If that fails, the next start repeats the query. */
static int container_adopt(void *object, struct err *err)
{
    struct container *c = object;
    struct container_record *r = &c->record;

    (void)err;
    if (!str_eq(r->boot_id, clock_boot_id())) { /* The record is not on a tmpfs, and has survived a reboot. */
        c->exited = c->exit_unknown = r->made && !r->refused;
        c->finished_wall_ns = r->lost_wall_ns ? r->lost_wall_ns : r->started_wall_ns;
        return 0;
    }
    if (!r->made || r->refused)
        return 0;
    /* An observer leaves a recent start to the agent, which is about to record its result. */
    const bool is_starting = c->s->objects.observed &&
                             elapsed_ns_between(r->starting_wall_ns, clock_wall_ns()) < RECENT_START_NS;
    if (r->starting_wall_ns && !r->started_wall_ns && !is_starting &&
        (container_is_in_gvisor(c) ? gvisor_has_started(c, NULL)
                                   : runtime_command_has_started(c->s, r->runtime, r->id)) > 0) {
        r->started_wall_ns = r->starting_wall_ns;
        container_save(c);
    }
    if (r->starting_wall_ns && !r->started_wall_ns)
        c->object.stamp = (struct file_stamp){ .inode = 0 };
    c->retries.report_log_error = !c->s->objects.observed; /* Events have no receiver yet. */
    if (c->retries.report_log_error)
        container_retry_later(c);
    if (r->lost_wall_ns) {
        c->exited = c->exit_unknown = true;
        c->finished_wall_ns = r->lost_wall_ns;
        return 0;
    }
    exits_watch_container(c, true);
    supervisor_send_log_limit(c);
    container_update_sandbox(c);
    return 0;
}

const struct rt_kind container_kind = {
    .name = "container",
    .folder_effect = "bundle folder",
    .record_effect = "container record",
    .create_reason = "CreateContainerError",
    .object_bytes = sizeof(struct container),
    .record_offset = offsetof(struct container, record),
    .record_type = &container_record_type,
    .record_version = 1,
    .dir_mode = 0700,
    .identity = container_identity,
    .pod_uid = container_pod_uid,
    .before = container_comes_before,
    .init = container_init,
    .unwatch = container_unwatch,
    .done = container_done,
    .adopt = container_adopt,
    .clean = container_clean,
    .copy = container_copy_config,
    .describe = container_describe,
    .create = rt_container_create,
    .destroy = rt_container_destroy,
    .report = container_report,
};

/*
 * ---- stop ----
 *
 * Stop blocks other operations only while it sends its signal, and then waits for the exit. A second stop does not
 * repeat the stop signal, even after a restart of the agent, because many programs then abort their shutdown. It can
 * shorten the time until SIGKILL, and repeats that once it is due. A container that has not been started is killed
 * immediately, because its only process is the runtime's init, which waits for the start.
 */

static void stop_with_grace_period(struct container *c, int64_t grace_ms)
{
    int64_t now_ms = clock_boot_ms();
    int signum = SIGTERM;

    if (c->kill_at_ms == 0 && grace_ms > 0 && !c->record.stop_signal_sent) {
        /* An unknown signal name leaves the default, SIGTERM. */
        (void)signal_name_parse(str_or(c->record.stop_signal, "SIGTERM"), &signum);
        effect("stop container");
        container_send_signal(c, signum);
    }
    if (c->kill_at_ms != 0 && c->kill_at_ms <= now_ms) {
        container_kill(c);
        return;
    }
    if (c->kill_at_ms != 0 && c->kill_at_ms <= now_ms + grace_ms)
        return;
    c->kill_at_ms = now_ms + grace_ms;
    if (grace_ms > 0)
        loop_timer_start(&c->kill_timer, grace_ms);
    else
        container_kill(c);
}

/* A cancellation ends only the wait. SIGKILL still follows in its time. */
static int container_stop(struct rt_operation *o, struct err *err)
{
    struct container *c = o->object;
    const int64_t *grace_ms = o->request;

    if (!c || !container_is_alive(c))
        return 0;
    stop_with_grace_period(c, c->record.started_wall_ns ? *grace_ms : 0);
    rt_task_give_turn(&o->task);
    return container_wait_for_exit(c, err);
}

struct rt_op *container_stop_call(struct rt_containers *cs, const char *id, int64_t grace_ms,
                                  const struct rt_call *call)
{
    if (grace_ms < 0)
        grace_ms = 0;
    struct rt_operation *o =
        rt_operation_start(&manager_of(cs)->objects, id, call, grace_ms + RT_OPERATION_BOUND_MS, container_stop);

    o->request = arena_copy(o->arena, &grace_ms, sizeof(grace_ms));
    return container_once_awake(o);
}
