/* SPDX-License-Identifier: Apache-2.0 */
/* sleep.c - starts a sandbox's waker (../waker), passes requests to it, and follows whether the pod is frozen. */
#include <errno.h>
#include <fcntl.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/proc.h"
#include "base/str.h"
#include "sandbox_internal.h"

enum { WAKER_TIMEOUT_MS = 5000, WAKE_RETRY_MS = 50, TRIM_TIMEOUT_MS = 60000 };

/* Blocking. */
static int sandbox_call_waker(const struct sandbox *b, enum rt_sleep_verb verb, struct err *err)
{
    AUTO(close) int connection = waker_send(b->object.dir, verb, 0, err);

    return connection < 0 ? connection : waker_receive(connection, WAKER_TIMEOUT_MS, err);
}

/* ---- waking ---- */

static void sleeper_disconnect(struct sleeper *sleeper)
{
    loop_timer_stop(&sleeper->wake_timer);
    loop_fd_stop(&sleeper->watch);
    cleanup_close(&sleeper->connection);
}

static void sleeper_report_awake(struct sandbox *b)
{
    static const char *const causes[] = {
        [WAKER_BY_TRAFFIC] = "traffic", [WAKER_BY_OPERATION] = "operation", [WAKER_BY_FAULT] = "fault"
    };
    const bool is_for_timers = b->sleeper.thaws_for_timers && b->sleeper.cause == WAKER_BY_OPERATION;
    const struct rt_event event = { .kind = RT_EVENT_SANDBOX_WOKE,
                                    .pod_uid = b->record.uid,
                                    .sandbox_id = b->record.id,
                                    .message = is_for_timers ? "timer" : causes[b->sleeper.cause] };

    if (!b->sleeper.is_frozen)
        return;
    b->sleeper.is_frozen = false;
    sleeper_disconnect(&b->sleeper);
    if (b->s->event_fn)
        b->s->event_fn(b->s->event_user, &event);
}

/* An observer does not learn when the agent starts a waker, so it always takes the lock. */
static bool sandbox_hold_awake(struct sandbox *b, int *ret_fd)
{
    if (!b || b->object.gone)
        return true;
    if (!b->sleeper.has_waker && !b->object.all->observed)
        return true;
    const int fd = waker_hold_awake(b->object.dir);
    if (fd != -EAGAIN || b->object.all->observed)
        b->sleeper.kill_at_ms = 0;
    else if (b->sleeper.kill_at_ms == 0)
        b->sleeper.kill_at_ms = clock_boot_ms() + WAKER_TIMEOUT_MS;
    else if (clock_boot_ms() > b->sleeper.kill_at_ms)
        waker_kill(b->object.dir);
    if (fd < 0 && fd != -ENOENT)
        return false;
    *ret_fd = fd;
    sleeper_report_awake(b);
    return true;
}

bool rt_sandboxes_hold_awake(struct rt_sandboxes *h, const char *id, int *ret_fd)
{
    return sandbox_hold_awake(map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, str_or(id, "")),
                              ret_fd);
}

static bool sandbox_operation_is_ready(struct rt_task *t)
{
    return sandbox_hold_awake(container_of(t, struct rt_operation, task)->object, &t->hold_fd);
}

struct rt_op *sandbox_once_awake(struct rt_operation *o)
{
    return rt_op_when_ready(&o->task.op, sandbox_operation_is_ready);
}

/* The pod may never sleep again. If it may, the next activity() starts another waker. */
static int quit_waker_on_worker(void *user, struct err *err)
{
    (void)err;
    (void)sandbox_call_waker(user, RT_SLEEP_WAKE, NULL);
    return 0;
}

static int sandbox_wake(struct rt_operation *o, struct err *err)
{
    if (!o->object)
        return 0;
    return fiber_run_on_worker(WORKER_RUNTIME, quit_waker_on_worker, o->object, err);
}

struct rt_op *sandbox_wake_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);

    return sandbox_once_awake(rt_operation_start(&s->objects, id, call, RT_OPERATION_BOUND_MS, sandbox_wake));
}

/* sandbox_once_awake() has thawed the pod before this runs. */
static int sandbox_thaw(struct rt_operation *o, struct err *err)
{
    (void)o;
    (void)err;
    return 0;
}

struct rt_op *sandbox_thaw_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct sandbox *b = map_get(&s->objects.by_id, id);

    if (b)
        b->sleeper.thaws_for_timers = true;
    return sandbox_once_awake(rt_operation_start(&s->objects, id, call, RT_OPERATION_BOUND_MS, sandbox_thaw));
}

static void sleeper_on_wake_timer(struct loop_timer *t)
{
    AUTO(close) int hold = -1;

    if (!sandbox_hold_awake(container_of(t, struct sandbox, sleeper.wake_timer), &hold))
        loop_timer_start(t, WAKE_RETRY_MS);
}

/* Whatever ends the connection, the pod must be awake afterwards. */
static void sleeper_end(struct sleeper *sleeper, enum waker_cause cause)
{
    sleeper_disconnect(sleeper);
    sleeper->cause = cause;
    loop_timer_start(&sleeper->wake_timer, 0);
}

void rt_sandboxes_wake(struct rt_sandboxes *h, const char *id)
{
    struct sandbox *b = map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id);

    if (b && b->sleeper.is_frozen)
        sleeper_end(&b->sleeper, WAKER_BY_FAULT);
    else if (b && b->sleeper.request)
        rt_op_cancel(&b->sleeper.request->task.op);
}

/* ---- the first user after a trim. If a call fails, the next sample finds that user. ---- */

static void sleeper_stop_awaiting_user(struct sleeper *sleeper)
{
    loop_fd_stop(&sleeper->user_watch);
    cleanup_close(&sleeper->user_connection);
}

static void sleeper_on_user(struct loop_fd *f, int events)
{
    struct sandbox *b = container_of(f, struct sandbox, sleeper.user_watch);
    const struct rt_event event = { .kind = RT_EVENT_SANDBOX_VISITED,
                                    .pod_uid = b->record.uid,
                                    .sandbox_id = b->record.id };

    (void)events;
    sleeper_stop_awaiting_user(&b->sleeper);
    if (b->s->event_fn)
        b->s->event_fn(b->s->event_user, &event);
}

static void sleeper_await_user(struct sandbox *b)
{
    struct sleeper *sleeper = &b->sleeper;

    sleeper_stop_awaiting_user(sleeper);
    sleeper->user_connection = waker_send(b->object.dir, RT_SLEEP_AWAIT_USER, 0, NULL);
    if (sleeper->user_connection >= 0)
        (void)loop_fd_start(&sleeper->user_watch, sleeper->user_connection, LOOP_READ);
}

/* ---- trims and freezes ---- */

static void sleeper_on_thaw(struct loop_fd *f, int events)
{
    struct sleeper *sleeper = container_of(f, struct sleeper, watch);
    const int r = waker_receive(sleeper->connection, 0, NULL);

    (void)events;
    sleeper_end(sleeper, r < 0 || r > WAKER_BY_FAULT ? WAKER_BY_FAULT : (enum waker_cause)r);
}

/* Takes the connection on which the waker will report the thaw. Without one, the pod is thawed now. */
static void sleeper_watch_frozen(struct sleeper *sleeper, int connection)
{
    sleeper->is_frozen = true;
    sleeper->connection = connection;
    if (connection < 0 || loop_fd_start(&sleeper->watch, connection, LOOP_READ) < 0)
        sleeper_end(sleeper, WAKER_BY_FAULT);
}

static int sandbox_check_can_sleep(const struct sandbox *b, struct err *err)
{
    if (!b || !b->record.made || b->record.stopped)
        return err_set(err, -ENOENT, "no such sandbox, or it is not running");
    if (!b->record.own_network)
        return err_set(err, -ENOTSUP, "the pod uses the node's network");
    if (b->record.runtime)
        return err_set(err, -ENOTSUP, "the pod has a sandboxed runtime");
    if (!b->s->waker || !sandbox_has_cgroup(b))
        return err_set(err, -ENOTSUP, "this node cannot freeze pods; a virtual node needs cgroup v2 for that");
    return 0;
}

struct sleep_call {
    enum rt_sleep_verb verb;
    int64_t idle_ms;
};

/* Returns the connection once the waker has trimmed or frozen the pod. */
static int sleeper_request(struct sandbox *b, struct rt_operation *o, struct err *err)
{
    const struct sleep_call *request = o->request;
    AUTO(close) int connection = waker_send(b->object.dir, request->verb, request->idle_ms, err);

    if (connection == -ESRCH) /* Nobody has observed the traffic. */
        return err_set(err, -EBUSY, "the pod's waker does not run");
    if (connection < 0)
        return connection;

    b->sleeper.request = o;
    int r = fiber_wait_fd(connection, LOOP_READ, -1);
    b->sleeper.request = NULL;
    if (r < 0)
        return err_errno(err, -r, "watch the pod's waker");

    r = waker_receive(connection, 0, err);
    if (r < 0)
        return r;
    return TAKE_FD(connection);
}

static int sandbox_sleep(struct rt_operation *o, struct err *err)
{
    const struct sleep_call *request = o->request;
    struct sandbox *b = o->object;

    effect("sleep");
    const int r = sandbox_check_can_sleep(b, err);
    if (r < 0)
        return r;
    struct sleeper *sleeper = &b->sleeper;
    if (sleeper->is_frozen)
        return 0;

    sleeper_disconnect(sleeper);
    sleeper->cause = WAKER_BY_OPERATION;
    sleeper->thaws_for_timers = false;
    AUTO(close) int connection = sleeper_request(b, o, err);
    if (connection < 0) {
        sleeper_end(sleeper, WAKER_BY_FAULT);
        return connection;
    }

    if (rt_sleep_is_trim(request->verb)) {
        sleeper_await_user(b);
        sleeper_end(sleeper, WAKER_BY_OPERATION);
    } else {
        sleeper_watch_frozen(sleeper, TAKE_FD(connection));
    }
    return 0;
}

struct rt_op *sandbox_sleep_call(struct rt_sandboxes *h, const char *id, enum rt_sleep_verb verb, int64_t idle_ms,
                                 const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    const int timeout_ms = rt_sleep_is_trim(verb) ? TRIM_TIMEOUT_MS : 2 * WAKER_TIMEOUT_MS;
    struct rt_operation *o = rt_operation_start(&s->objects, id, call, timeout_ms, sandbox_sleep);
    const struct sleep_call request = { verb, idle_ms };

    o->request = arena_copy(o->arena, &request, sizeof(request));
    return &o->task.op;
}

/* ---- the waker's process, on workers ---- */

/* The socket is the waker's record. It accepts connections exactly as long as a process has its descriptor. */
static int sandbox_spawn_waker(const struct sandbox *b, struct err *err)
{
    const struct sandboxes *s = b->s;
    AUTO(free) char *freezer = rt_cgroup_freezer_dir(s->cgroups, b->record.cgroup_parent);
    AUTO(free) char *memory = rt_cgroup_memory_dir(s->cgroups, b->record.cgroup_parent);
    AUTO(strv_free) char **procs = rt_cgroup_join_files(s->cgroups, s->waker_cgroup, RT_CGROUP_JOIN_ALL);
    const char *version = rt_cgroups_version(s->cgroups) == 1 ? "1" : "2";
    const char *const argv[] = { s->waker, WAKER_COMMAND, b->object.dir, version, freezer, memory, NULL };
    struct proc_exit exit;

    if (!freezer)
        return err_set(err, -ENOTSUP, "the cgroup v1 freezer controller is not mounted");
    AUTO(close) int netns = open(b->net_path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        return err_errno(err, errno, "open %s", b->net_path);
    effect("waker");
    AUTO(close) int listener = waker_listen(b->object.dir, err);
    const struct proc_spec spec = { .path = s->waker,
                                    .argv = argv,
                                    .fds = &(struct proc_fd){ listener, WAKER_LISTENER_FD },
                                    .fds_len = 1,
                                    .net_ns_fd = netns,
                                    .cgroup_procs = (const char *const *)procs };
    if (listener < 0)
        return err->code;
    if (rt_cgroup_make(s->cgroups, s->waker_cgroup, NULL, err) < 0)
        return err->code;
    if (proc_run(&spec, WAKER_TIMEOUT_MS, NULL, NULL, &exit, err) < 0)
        return err->code;
    return exit.code ? err_set(err, -EIO, "the pod's waker exited with code %d", exit.code) : 0;
}

int sandbox_stop_waker(struct sandbox *b, struct err *err)
{
    if (!b->sleeper.has_waker)
        return 0;
    effect("end waker");
    const int r = sandbox_call_waker(b, RT_SLEEP_WAKE, NULL);
    if (r < 0 && r != -ESRCH) {
        if (rt_object_kill_strays(b, err) < 0)
            return err->code;
    }
    return waker_undo(b->object.dir, err);
}

struct sample_job {
    const struct sandbox *sandbox;
    const struct rt_monitoring *monitoring;
    struct rt_activity activity;
};

static int sample_on_worker(void *user, struct err *err)
{
    struct sample_job *job = user;
    const struct sandbox *b = job->sandbox;
    int r = waker_sample(b->object.dir, job->monitoring, WAKER_TIMEOUT_MS, &job->activity, err);

    if (r != -ESRCH && r != -ECONNRESET)
        return r;
    err_clear(err);
    job->activity.is_incomplete = true;
    if (r == -ECONNRESET) /* The waker is exiting, so the next call replaces it. */
        return 0;

    r = sandbox_spawn_waker(b, err);
    if (r < 0)
        return r;
    return waker_sample(b->object.dir, job->monitoring, WAKER_TIMEOUT_MS, &job->activity, err);
}

static int sandbox_activity(struct rt_operation *o, struct err *err)
{
    struct sandbox *b = o->object;
    struct sample_job job = { .sandbox = b, .monitoring = o->request };

    int r = sandbox_check_can_sleep(b, err);
    if (r < 0)
        return r;
    b->sleeper.has_waker = true;
    r = fiber_run_on_worker(WORKER_RUNTIME, sample_on_worker, &job, err);

    if (!b->sleeper.has_reported)
        job.activity.is_incomplete = true;
    b->sleeper.has_reported = r >= 0 && !fiber_is_cancelled();
    if (r < 0)
        return r;
    return rt_task_succeed(&o->task, &job.activity);
}

struct rt_op *sandbox_activity_call(struct rt_sandboxes *h, const char *id, const struct rt_monitoring *monitoring,
                                    const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct rt_operation *o = rt_operation_start(&s->objects, id, call, 2 * WAKER_TIMEOUT_MS, sandbox_activity);

    o->request = arena_copy(o->arena, monitoring, sizeof(*monitoring));
    return &o->task.op;
}

/* ---- the sandbox's lifetime ---- */

void sleeper_init(struct sandbox *b)
{
    loop_fd_init(&b->sleeper.watch, b->object.all->loop, "waker", sleeper_on_thaw);
    loop_timer_init(&b->sleeper.wake_timer, b->object.all->loop, "wake", sleeper_on_wake_timer);
    loop_fd_init(&b->sleeper.user_watch, b->object.all->loop, "waker's user", sleeper_on_user);
    b->sleeper.connection = -1;
    b->sleeper.user_connection = -1;
}

void sleeper_done(struct sleeper *sleeper)
{
    sleeper_disconnect(sleeper);
    sleeper_stop_awaiting_user(sleeper);
}

void sleeper_adopt(struct sandbox *b)
{
    if (b->object.all->observed)
        return;
    const bool is_frozen = waker_has_undo_record(b->object.dir);

    b->sleeper.has_waker = is_frozen || waker_was_started(b->object.dir);
    b->sleeper.cause = WAKER_BY_OPERATION;
    if (is_frozen)
        sleeper_watch_frozen(&b->sleeper, waker_send(b->object.dir, RT_SLEEP_AWAIT_THAW, 0, NULL));
}
