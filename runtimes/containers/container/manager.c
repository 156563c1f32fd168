/* SPDX-License-Identifier: Apache-2.0 */
/* manager.c - sets up and frees the manager, lists and measures containers, and detects their exits. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/transient.h"
#include "container_private.h"
#include "reports.h"
#include "rt/annotations.h"
#include "rt/log_error.h"

struct rt_container_manager *manager_of(struct rt_containers *cs)
{
    return container_of(cs, struct rt_container_manager, containers);
}

/* ---- listing ---- */

static const struct rt_container *containers_view(const struct rt_container_manager *s, struct container *c)
{
    struct rt_container now = container_show(c);
    const struct json_pair boost = { RT_ANNOTATION_BOOST, json_map_get(&now.annotations, RT_ANNOTATION_BOOST) };

    if (!s->objects.observed) {
        now.labels = (struct json_map){ .len = 0 };
        now.annotations = boost.value ? (struct json_map){ &boost, 1 } : now.labels;
    }
    return rt_container_renew(&c->seen, &now);
}

static void containers_put(void *user, void *item)
{
    struct rt_container_manager *s = user;

    s->listed = xgrow(s->listed, &s->listed_cap, s->listed_len + 1, sizeof(*s->listed));
    s->listed[s->listed_len++] = containers_view(s, item);
}

static const struct rt_container *containers_find_by_id(struct rt_containers *cs, const char *id)
{
    const struct rt_container_manager *s = manager_of(cs);
    struct container *c = map_get(&s->objects.by_id, id);

    return c ? containers_view(s, c) : NULL;
}

static struct rt_container_list containers_list(struct rt_containers *cs, const char *pod_uid)
{
    struct rt_container_manager *s = manager_of(cs);

    s->listed_len = 0;
    rt_by_pod_each(&s->objects.by_pod, pod_uid, containers_put, s);
    return (struct rt_container_list){ s->listed, s->listed_len };
}

static const char *containers_next_pod(struct rt_containers *cs, size_t *i)
{
    const char *uid;
    void *value;

    return map_next(&manager_of(cs)->objects.by_pod.pods, i, &uid, &value) ? uid : NULL;
}

/* ---- calls that are serialized, so that the container is not removed while a worker uses it ---- */

int container_check_alive(const struct container *c, struct err *err)
{
    if (!c || !container_is_alive(c))
        return err_set(err, -ENOENT, "no such container, or it has exited");
    return 0;
}

struct stats_job {
    const struct container *container;
    struct rt_container_stats stats;
};

static int read_stats_on_worker(void *user, struct err *err)
{
    struct stats_job *job = user;
    const struct container *c = job->container;
    struct rt_cgroup_usage usage;
    const int r = rt_cgroup_usage(c->s->cgroups, c->record.cgroup_path, &usage, err);

    if (r < 0)
        return r;
    /* A container without a share of the swap has pages there only from a sleep, and will need them back. */
    if (c->record.resources.swap_bytes <= 0)
        usage.memory_usage_bytes += usage.memory_swap_bytes;
    job->stats = (struct rt_container_stats){
        .cpu_usage_ns = usage.cpu_usage_ns,
        .memory_usage_bytes = usage.memory_usage_bytes,
        .memory_working_set_bytes = usage.memory_working_set_bytes,
        .memory_rss_bytes = usage.memory_rss_bytes,
        .pids = usage.pids,
    };
    return 0;
}

static int container_stats(struct rt_operation *o, struct err *err)
{
    const struct container *c = o->object;
    struct stats_job job = { .container = c };
    int r = container_check_alive(c, err);

    if (r < 0)
        return r;
    if (container_is_in_gvisor(c))
        job.stats = gvisor_usage(&c->s->containers, c->record.id).reported;
    else
        r = fiber_run_on_worker(WORKER_RUNTIME, read_stats_on_worker, &job, err);
    if (r < 0)
        return r;
    return rt_task_succeed(&o->task, &job.stats);
}

static struct rt_op *container_stats_call(struct rt_containers *cs, const char *id, const struct rt_call *call)
{
    return &rt_operation_start(&manager_of(cs)->objects, id, call, RT_OPERATION_BOUND_MS, container_stats)->task.op;
}

static int container_reopen_log(struct rt_operation *o, struct err *err)
{
    const struct container *c = o->object;
    const int r = container_check_alive(c, err);

    if (r < 0)
        return r;
    effect("reopen log");
    return supervisor_reopen_log(c->object.dir, err);
}

static struct rt_op *container_reopen_log_call(struct rt_containers *cs, const char *id, const struct rt_call *call)
{
    struct rt_objects *all = &manager_of(cs)->objects;

    return &rt_operation_start(all, id, call, RT_OPERATION_BOUND_MS, container_reopen_log)->task.op;
}

/* ---- creation, removal and setup ---- */

static struct rt_op *container_create_call(struct rt_containers *cs, const struct rt_container_config *config,
                                           const struct rt_call *call)
{
    return container_once_awake(rt_object_create(&manager_of(cs)->objects, config, call));
}

static struct rt_op *container_remove_call(struct rt_containers *cs, const char *id, const struct rt_call *call)
{
    return container_once_awake(rt_object_remove(&manager_of(cs)->objects, id, call));
}

static const struct rt_containers_ops ops = {
    .create = container_create_call,
    .start = container_start_call,
    .stop = container_stop_call,
    .remove = container_remove_call,
    .list = containers_list,
    .find = containers_find_by_id,
    .next_pod = containers_next_pod,
    .update_resources = container_update_call,
    .reopen_log = container_reopen_log_call,
    .stats = container_stats_call,
    .exec_sync = exec_sync_call,
    .exec = exec_call,
    .attach = attach_call,
    .is_running = container_is_running,
    .port_forward = port_forward_call,
    .usage = gvisor_usage,
};

static int create_supervisor_cgroup(struct rt_container_manager *s, const char *path, struct err *err)
{
    int r;

    if (!path || !s->cgroups)
        return 0;
    s->supervisor_cgroup = arena_strdup(s->arena, path);
    effect("conmon group");
    r = rt_cgroup_make(s->cgroups, path, NULL, err);
    if (r == 0)
        s->supervisor_v1_files = rt_cgroup_join_files(s->cgroups, path, RT_CGROUP_JOIN_V1);
    if (r == 0)
        s->supervisor_v2_files = rt_cgroup_join_files(s->cgroups, path, RT_CGROUP_JOIN_V2);
    return r;
}

static struct rt_container_manager *copy_config(struct loop *loop, const struct rt_container_manager_config *config)
{
    struct rt_container_manager *s = NEW(struct rt_container_manager);

    s->loop = loop;
    s->ops = ops;
    s->arena = arena_new(SIZE_MAX);
    s->ops.name = arena_strdup(s->arena, config->name);
    s->containers.ops = &s->ops;
    s->run_dir = arena_strdup(s->arena, config->run_dir);
    s->exits_dir = arena_printf(s->arena, "%s/exits", config->run_dir);
    s->state_dir = arena_printf(s->arena, "%s/state", config->run_dir);
    s->conmon = arena_strdup(s->arena, str_or(config->conmon, "conmon"));
    s->oarsman_run = arena_strdup(s->arena, config->oarsman_run);
    s->oarsman_run_is_default = config->oarsman_run_is_default;
    s->cgroups = config->cgroups;
    s->weights = config->weights;
    s->sandboxes = config->sandboxes;
    s->bundlers = arena_copy(s->arena, config->bundlers, config->bundlers_len * sizeof(*s->bundlers));
    s->bundlers_len = config->bundlers_len;
    if (config->log_limit.max_bytes <= RT_LOG_LIMIT_BYTES_MAX)
        s->log_limit = config->log_limit;
    s->exits_fd = -1;
    s->null_fd = -1;
    s->agent_pipe[0] = s->agent_pipe[1] = -1;
    list_init(&s->execs);
    list_init(&s->kills);
    return s;
}

int rt_container_manager_new(struct loop *loop, const struct rt_container_manager_config *config,
                             struct rt_container_manager **ret, struct err *err)
{
    struct rt_container_manager *s = copy_config(loop, config);
    int r = rt_objects_init(&s->objects, &container_kind, loop, xasprintf("%s/containers", s->run_dir), err);

    if (r == 0) {
        /* Each bundle is protected by its own mode. */
        if (chmod(s->objects.dir, 0711) < 0 && errno != EROFS)
            r = err_errno(err, errno, "chmod %s", s->objects.dir);
    }
    if (r == 0)
        r = path_mkdirs(s->exits_dir, 0700, err);
    if (r == 0)
        r = path_mkdirs(s->state_dir, 0700, err);
    if (r == 0)
        r = create_supervisor_cgroup(s, config->conmon_cgroup, err);
    if (r == 0)
        exits_watch(s); /* The watch starts before the adoption, so that no exit is missed. */
    s->objects.observed = config->observes;
    if (r == 0)
        r = rt_objects_adopt(&s->objects, err);
    if (r < 0) {
        rt_container_manager_free(s);
        return r;
    }
    *ret = s;
    return 0;
}

int rt_container_manager_reload(struct rt_container_manager *s, struct err *err)
{
    return rt_objects_reload(&s->objects, err);
}

bool rt_container_stop_signal_was_sent(const struct rt_container_manager *s, const char *id)
{
    const struct container *c = map_get(&s->objects.by_id, id);

    return c && c->record.stop_signal_sent;
}

bool rt_containers_are_busy(struct rt_containers *containers)
{
    return rt_objects_are_busy(&manager_of(containers)->objects);
}

struct rt_container_manager *rt_container_manager_free(struct rt_container_manager *s)
{
    if (!s)
        return NULL;
    exec_end_all(s);
    gvisor_abandon_kills(s);
    exits_unwatch(s);
    rt_objects_done(&s->objects);
    free(s->listed);
    cleanup_close(&s->agent_pipe[0]);
    cleanup_close(&s->agent_pipe[1]);
    if (s->null_fd >= 0)
        (void)close(s->null_fd);
    arena_unref(s->arena);
    strv_free(s->supervisor_v1_files);
    strv_free(s->supervisor_v2_files);
    free(s);
    return NULL;
}

struct rt_containers *rt_container_manager_containers(struct rt_container_manager *s)
{
    return &s->containers;
}

void rt_container_manager_set_events(struct rt_container_manager *s, rt_event_fn fn, void *user)
{
    s->event_fn = fn;
    s->event_user = user;
}

/* ---- exits ---- */

/*
 * When a container exits, its supervisor renames a file to exits/ID (inotify) and then exits itself (pidfd). If the
 * pidfd fires and there is no exit file, the supervisor was killed, or conmon could not write the file. If the
 * container's init process is still alive, it is watched from then on, so that at least its exit is detected.
 *
 *   exits/ID appears ───────────────────▶ exited, with a code
 *   supervisor gone ─┬─ exits/ID exists ▶ exited, with a code
 *                    ├─ process alive ──▶ SUPERVISOR_LOST, watch the process ─▶ exited, code unknown
 *                    └─ process gone ───▶ exited, code unknown unless exits_recover() finds it
 *
 * Without inotify, the pidfds still report every exit, and the directory is polled for the supervisors' other reports.
 *
 * Only ENOENT proves that the file is absent, and only ESRCH that a process is gone. After any other error the state
 * stays as it is, and the whole check is retried.
 */

static void exits_report(const struct container *c, enum rt_event_kind kind, const char *message)
{
    const struct rt_event event = { .kind = kind,
                                    .pod_uid = json_map_get(&c->record.labels, RT_LABEL_POD_UID),
                                    .sandbox_id = c->record.sandbox_id,
                                    .container_id = c->record.id,
                                    .message = message };

    if (c->s->event_fn)
        c->s->event_fn(c->s->event_user, &event);
}

void rt_bundle_report(struct rt_bundle *b, enum rt_event_kind kind, const char *message)
{
    exits_report(container_of(b, struct container_creation, bundle)->container, kind, message);
}

void exits_report_log_error(struct container *c)
{
    AUTO(free) char *path = xasprintf("%s/%s" RT_LOG_ERROR_SUFFIX, c->s->exits_dir, c->record.id);
    char text[ERR_MSG_MAX];

    if (c->s->objects.observed || c->log_error_reported)
        return;
    int r = report_read_message(path, text);
    if (r == PATH_PRESENT)
        r = path_unlink(path, NULL);
    if (r == 0) {
        c->log_error_reported = true;
        exits_report(c, RT_EVENT_LOG_ERROR, text);
    }
    c->retries.report_log_error = errno_is_transient(r);
    if (c->retries.report_log_error)
        container_retry_later(c);
}

static void exits_report_full_log(struct container *c)
{
    AUTO(free) char *path = xasprintf("%s/%s" RT_LOG_FULL_SUFFIX, c->s->exits_dir, c->record.id);

    if (c->s->objects.observed)
        return;
    (void)unlink(path); /* The next request replaces a file that stays. */
    supervisor_send_log_limit(c);
    exits_report(c, RT_EVENT_LOG_FULL, NULL);
}

static void exits_ended(struct container *c, bool quiet)
{
    c->exited = true;
    c->kill_at_ms = 0;
    c->retries.signal = 0;
    loop_timer_stop(&c->kill_timer);
    exits_unwatch_container(c);
    if (c->init_fd >= 0)
        (void)close(TAKE_FD(c->init_fd));
    /* In a private PID namespace, all processes die with the init process. In a shared one, they can survive it.
     * So can those in gVisor, if the supervisor has died. */
    const bool lost_gvisor_supervisor = c->exit_unknown && container_is_in_gvisor(c) && !c->s->objects.observed;
    if (c->record.shares_pids || lost_gvisor_supervisor)
        container_kill_cgroup(c);
    container_update_sandbox(c);
    container_notify_plugins(c, NRI_STOP_CONTAINER);
    if (!quiet) {
        gvisor_release_cpus(c);
        rt_sandboxes_wake(c->s->sandboxes, c->record.sandbox_id);
        if (c->oom_killed)
            exits_report(c, RT_EVENT_CONTAINER_OOM, NULL);
        exits_report(c, RT_EVENT_CONTAINER_EXITED, NULL);
    }
    fiber_queue_wake_all(&c->exit_waiters);
}

static void exits_ended_without_code(struct container *c, bool quiet)
{
    if (!c->record.lost_wall_ns) {
        c->record.lost_wall_ns = clock_wall_ns();
        container_save(c);
    }
    c->exit_unknown = true;
    c->finished_wall_ns = c->record.lost_wall_ns;
    exits_ended(c, quiet);
}

/* Reads the files in the bundle that qualify an exit code. */
static int collect_reason(struct container *c)
{
    AUTO(free) char *refused = xasprintf("%s/refused", c->object.dir), *oom = xasprintf("%s/oom", c->object.dir);
    char text[ERR_MSG_MAX];
    /* An OOM kill of any process counts, regardless of how the init process exited. */
    const int oom_file = path_presence(oom, NULL);
    /* The error of a program that could not be executed appears only at the start. */
    const int refusal = c->record.refused ? PATH_ABSENT : report_read_message(refused, text);

    if (oom_file < 0 || refusal < 0)
        return oom_file < 0 ? oom_file : refusal;
    c->oom_killed = oom_file == PATH_PRESENT;
    if (refusal == PATH_PRESENT)
        c->record.refused = arena_strdup(c->object.arena, text);
    return 0;
}

/* A file without a valid exit code counts as absent. */
static int collect_exit_file(struct container *c, const char *dir, const char *name)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);
    int64_t finished_wall_ns;
    int code;
    int r = report_read_exit_code(path, &code, &finished_wall_ns);

    if (r != PATH_PRESENT)
        return r;
    r = collect_reason(c);
    if (r < 0)
        return r;
    c->exit_code = code;
    c->finished_wall_ns = finished_wall_ns;
    return PATH_PRESENT;
}

int exits_collect(struct container *c)
{
    return collect_exit_file(c, c->s->exits_dir, c->record.id);
}

void exits_write_file(struct container *c)
{
    AUTO(free) char *path = xasprintf("%s/%s", c->s->exits_dir, c->record.id), *text = xasprintf("%d", c->exit_code);

    if (c->s->objects.observed)
        return;
    effect("exit file");
    c->retries.write_exit_file = file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL) < 0;
    if (c->retries.write_exit_file)
        container_retry_later(c);
}

void exits_take_over(struct container *c, int exit_code)
{
    c->exit_code = exit_code;
    c->finished_wall_ns = clock_wall_ns();
    if (container_is_in_gvisor(c))
        container_kill_cgroup(c);
    exits_write_file(c);
    exits_ended(c, false);
}

/* Since Linux 6.15, a pidfd keeps the exit status of a process that another one has reaped (PIDFD_GET_INFO). */
static bool pidfd_exit_code(int pidfd, int *ret)
{
    enum { PIDFS_MAGIC = 0xff, GET_INFO = 11, INFO_EXIT = 1 << 3 };
    struct {
        uint64_t mask, cgroup_id;
        uint32_t ids[11];
        int32_t status;
    } info = { .mask = INFO_EXIT };

    if (ioctl(pidfd, _IOWR(PIDFS_MAGIC, GET_INFO, info), &info) < 0 || !(info.mask & INFO_EXIT))
        return false;
    *ret = WIFEXITED(info.status) ? WEXITSTATUS(info.status) : 128 + WTERMSIG(info.status);
    return true;
}

/* conmon exits if it cannot write an exit file. It writes a copy to the bundle first, and the kernel may know the code
 * as well. The result is that of exits_collect(). */
static int exits_recover(struct container *c)
{
    int r = collect_exit_file(c, c->object.dir, "exit");

    if (r != PATH_ABSENT || c->init_fd < 0)
        return r;
    if (!pidfd_exit_code(c->init_fd, &c->exit_code))
        return r;
    c->finished_wall_ns = clock_wall_ns();
    r = collect_reason(c);
    if (r == 0)
        exits_write_file(c);
    return r;
}

static void exits_on_end(struct loop_fd *f, int events);

static int watch_process(struct container *c, int64_t pid, uint64_t start_ticks)
{
    const int r = pid > 0 ? proc_open((pid_t)pid, start_ticks, &c->watch_fd) : -ESRCH;

    if (r < 0)
        return r;
    loop_fd_init(&c->watch, c->s->loop, "container supervisor", exits_on_end);
    return loop_fd_start(&c->watch, c->watch_fd, LOOP_READ);
}

/* Returns -ESRCH if the supervisor is gone. */
static int watch_supervisor(struct container *c)
{
    const bool needs_pidfd = !c->s->objects.observed || container_method(c)->supervisor == RT_SUPERVISOR_CONMON;

    if (needs_pidfd && c->init_fd < 0) {
        const int r = proc_open((pid_t)c->record.pid, c->record.pid_start_ticks, &c->init_fd);

        if (r < 0 && r != -ESRCH)
            return r;
    }
    const int r = watch_process(c, c->record.conmon_pid, c->record.conmon_start_ticks);
    return r < 0 ? r : stuck_supervisor_watch(c);
}

/* Handles a container that has neither a supervisor nor an exit file. */
static int watch_unsupervised(struct container *c, bool quiet)
{
    int r = watch_process(c, c->record.pid, c->record.pid_start_ticks);

    if (r == 0 && !c->supervisor_lost) {
        c->supervisor_lost = true;
        if (!quiet)
            exits_report(c, RT_EVENT_SUPERVISOR_LOST, NULL);
    }
    if (r != -ESRCH)
        return r;
    r = c->supervisor_lost ? PATH_ABSENT : exits_recover(c);
    if (r == PATH_PRESENT)
        exits_ended(c, quiet);
    else if (r == PATH_ABSENT)
        exits_ended_without_code(c, quiet);
    return r < 0 ? r : 0;
}

/* The supervisor is checked before the exit file, because it writes that file just before it exits. */
static int exits_check(struct container *c, bool supervisor_gone, bool quiet)
{
    const int supervisor = supervisor_gone ? -ESRCH : watch_supervisor(c);
    const int exit_file = exits_collect(c);

    if (exit_file == PATH_PRESENT) {
        exits_ended(c, quiet);
        return 0;
    }
    if (exit_file < 0)
        return exit_file;
    if (supervisor != -ESRCH)
        return supervisor;
    return c->record.refused ? 0 : watch_unsupervised(c, quiet);
}

static void exits_observe(struct container *c, bool supervisor_gone, bool quiet)
{
    if (c->exited || !c->record.made)
        return;
    exits_unwatch_container(c);
    c->retries.watch = exits_check(c, supervisor_gone || c->supervisor_lost, quiet) < 0;
    if (!c->retries.watch)
        return;
    exits_unwatch_container(c);
    container_retry_later(c);
}

static void exits_on_end(struct loop_fd *f, int events)
{
    struct container *c = container_of(f, struct container, watch);

    (void)events;
    /* A process that nobody reaps stays a zombie, and its pidfd would fire again at once. */
    if (c->supervisor_lost)
        exits_ended_without_code(c, false);
    else
        exits_observe(c, true, false);
}

void exits_watch_container(struct container *c, bool quiet)
{
    exits_observe(c, false, quiet);
}

void exits_unwatch_container(struct container *c)
{
    if (c->watch_fd < 0)
        return;
    stuck_supervisor_unwatch(c);
    loop_fd_stop(&c->watch);
    (void)close(c->watch_fd);
    c->watch_fd = -1;
}

/* After an error, the supervisor's pidfd triggers the next attempt. */
static void on_exit_file(struct rt_container_manager *s, const char *name)
{
    const char *suffix = name + strcspn(name, ".");
    AUTO(free) char *id = xstrndup(name, (size_t)(suffix - name));
    struct container *c = map_get(&s->objects.by_id, id);

    if (!c)
        return;
    if (str_eq(suffix, RT_LOG_ERROR_SUFFIX))
        exits_report_log_error(c);
    else if (str_eq(suffix, RT_LOG_FULL_SUFFIX))
        exits_report_full_log(c);
    if (*suffix || !c->record.made || c->exited)
        return;
    if (exits_collect(c) == PATH_PRESENT)
        exits_ended(c, false);
}

static void exits_on_inotify(struct loop_fd *f, int events)
{
    struct rt_container_manager *s = container_of(f, struct rt_container_manager, exits_watch);
    _Alignas(struct inotify_event) char buf[4096];
    ssize_t n = read(s->exits_fd, buf, sizeof(buf));

    (void)events;
    for (ssize_t at = 0; n > 0 && at < n;) {
        const struct inotify_event *e = (const struct inotify_event *)(const void *)(buf + at);

        if (e->len > 0)
            on_exit_file(s, e->name);
        at += (ssize_t)(sizeof(*e) + e->len);
    }
    /* A queue overflow (IN_Q_OVERFLOW) loses file names but no exits, because the pidfd of each supervisor also
     * fires. */
}

static void exits_watch_or_poll(struct rt_container_manager *s)
{
    enum { POLL_MS = 1000 };
    AUTO(close) int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    int r = fd < 0 ? fd : inotify_add_watch(fd, s->exits_dir, IN_MOVED_TO | IN_CLOSE_WRITE);

    if (r >= 0)
        r = loop_fd_start(&s->exits_watch, fd, LOOP_READ);
    if (r >= 0)
        s->exits_fd = TAKE_FD(fd);
    else
        loop_timer_start(&s->exits_poll, POLL_MS);
}

static int exits_on_entry(int dir_fd, const char *name, void *user)
{
    (void)dir_fd;
    on_exit_file(user, name);
    return 0;
}

static void exits_on_poll(struct loop_timer *t)
{
    struct rt_container_manager *s = container_of(t, struct rt_container_manager, exits_poll);

    exits_watch_or_poll(s);
    (void)path_each(s->exits_dir, exits_on_entry, s, NULL);
}

void exits_watch(struct rt_container_manager *s)
{
    loop_fd_init(&s->exits_watch, s->loop, "container exits", exits_on_inotify);
    loop_timer_init(&s->exits_poll, s->loop, "container exits", exits_on_poll);
    exits_watch_or_poll(s);
}

void exits_unwatch(struct rt_container_manager *s)
{
    if (s->exits_poll.loop)
        loop_timer_stop(&s->exits_poll);
    if (s->exits_fd < 0)
        return;
    loop_fd_stop(&s->exits_watch);
    (void)close(s->exits_fd);
    s->exits_fd = -1;
}
