/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.c - a thread with a loop of its own, which reports that the agent's loop is blocked.
 *
 * A blocked loop renews no lease, so the control plane would mark the node as unknown, but without a cause. The thread
 * shares only a few counters and a listening socket with that loop. It sends the status from a child process, because
 * the kubeconfig may be on the very file system that hangs.
 */
#include "health_private.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "blocker_watch.h"
#include "k8s/identity_file.h"
#include "k8s/kubeconfig.h"
#include "k8s/rest.h"
#include "k8s/time.h"

/* The node controller replaces a condition whose heartbeat is older than 50 s. */
enum { REPORT_INTERVAL_MS = 15 * 1000, REPORT_DEADLINE_MS = 10 * 1000, REQUEST_WAIT_MS = 100 };

struct loop_monitor {
    struct health_opts opts;
    char *kubeconfig;    /* is absolute, because the reporting child leaves our working directory */
    char *identity_file; /* is absolute too */
    pid_t watched_thread;
    atomic_uint_fast64_t beats;
    int stop_fd;
    pthread_t thread;
    bool has_thread;
    /* The rest belongs to the thread. */
    struct loop *loop;
    struct loop_timer sample, report;
    struct loop_fd stop, listener;
    struct loop_progress progress;
    struct blocker_watch blocker_watch;
    struct isolated reporter;
    char *cause; /* This is NULL while the loop runs. */
    int64_t blocked_wall_ns;
};

/* ---- the cause ---- */

static char *read_thread_file(pid_t thread_id, const char *name)
{
    AUTO(free) char *path = xasprintf("/proc/self/task/%d/%s", (int)thread_id, name);
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);

    (void)file_read(AT_FDCWD, path, &text, NULL); /* Without it, the message is less specific. */
    return buf_take(&text);
}

char *thread_wait_location(pid_t thread_id)
{
    AUTO(free) char *function = read_thread_file(thread_id, "wchan");

    return str_empty(function) || str_eq(function, "0") ? xstrdup("")
                                                        : xasprintf(" in the kernel function %s", function);
}

static bool is_writing_log(pid_t thread_id)
{
    AUTO(free) char *call = read_thread_file(thread_id, "syscall");
    AUTO(free) char *write_to_stderr = xasprintf("%d 0x%x ", SYS_write, STDERR_FILENO);

    return str_has_prefix(call, write_to_stderr);
}

/* ---- the plain health port ---- */

static void monitor_on_connection(struct loop_fd *f, int events)
{
    const struct loop_monitor *m = container_of(f, struct loop_monitor, listener);
    AUTO(close) int fd = accept4(f->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    AUTO(free) char *body = xasprintf("[-]syncloop failed: %s\nhealthz check failed\n", m->cause);
    AUTO(free)
    char *response = xasprintf("HTTP/1.1 500 Internal Server Error\r\nContent-Type: text/plain; charset=utf-8\r\n"
                               "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                               strlen(body), body);
    char request[4 * KIB];

    (void)events;
    if (fd < 0) {
        loop_fd_stop(f); /* The next sample starts it again. */
        return;
    }
    /* Closing a socket with an unread request would reset the connection. */
    if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, REQUEST_WAIT_MS) > 0)
        (void)recv(fd, request, sizeof(request), 0);
    (void)send(fd, response, strlen(response), MSG_NOSIGNAL);
}

/* ---- the node's Ready condition ---- */

static void write_not_ready_patch(const struct loop_monitor *m, struct buf *out)
{
    AUTO(free) char *message = xasprintf(HEALTH_NOT_READY_PREFIX "%s", m->cause);
    struct json_writer w = JSON_WRITER(out);
    char text[K8S_TIME_TEXT_BYTES];

    json_write_object(&w);
    json_write_key_object(&w, "status");
    json_write_key_array(&w, "conditions");
    json_write_object(&w);
    json_write_key_string(&w, "type", "Ready");
    json_write_key_string(&w, "status", "False");
    json_write_key_string(&w, "reason", "KubeletNotReady");
    json_write_key_string(&w, "message", message);
    json_write_key_string(&w, "lastHeartbeatTime", k8s_time_print(clock_wall_ns(), 0, text));
    json_write_key_string(&w, "lastTransitionTime", k8s_time_print(m->blocked_wall_ns, 0, text));
    for (int depth = 4; depth > 0; depth--)
        json_write_end(&w);
}

struct status_call {
    struct k8s_call call;
    struct loop *loop;
    struct err *err;
};

static void reporter_on_response(struct k8s_call *call, const struct k8s_result *result)
{
    const struct status_call *c = container_of(call, struct status_call, call);

    err_copy(c->err, &result->err);
    loop_stop(c->loop);
}

/* The child exits right after this function, so it frees neither the client nor the loop. */
static int reporter_run(struct isolated *job, struct err *err)
{
    const struct loop_monitor *m = container_of(job, struct loop_monitor, reporter);
    const struct k8s_client_opts opts = { .user_agent = "oarsman/" OARSMAN_VERSION };
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct status_call c = { .err = err };
    struct k8s_access *access = NULL;

    if (isolated_enter(m->kubeconfig, err) < 0)
        return err->code;
    if (k8s_kubeconfig_load(m->kubeconfig, NULL, &access, err) < 0)
        return err->code;
    if (loop_new(&c.loop, err) < 0)
        return err->code;
    if (m->identity_file)
        (void)k8s_access_use_identity_file(access, m->identity_file, &(struct err)ERR_INIT);
    write_not_ready_patch(m, &patch);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .purpose = K8S_FOR_HEARTBEAT,
                                         .kind = K8S_KIND_NODE,
                                         .name = m->opts.node_name,
                                         .subresource = "status",
                                         .body = buf_str(&patch),
                                         .body_len = patch.len };
    k8s_call_init(&c.call, reporter_on_response);
    if (k8s_call_start(&c.call, k8s_client_new(c.loop, access, &opts), &request, err) == 0)
        loop_run(c.loop);
    return err->code;
}

/* A log that blocks the agent's loop would block this thread too. */
static void monitor_log(const struct loop_monitor *m, const char *message, const char *key, const char *value)
{
    if (!is_writing_log(m->watched_thread))
        log_error("health", message, "%s=" LOG_Q, key, LOG_QUOTE(value));
}

static void reporter_on_done(struct isolated *job, const struct isolated_result *result)
{
    struct loop_monitor *m = container_of(job, struct loop_monitor, reporter);

    if (result->err)
        monitor_log(m, "cannot report the blocked loop to the cluster, retrying", "error", result->err->msg);
    loop_timer_start(&m->report, REPORT_INTERVAL_MS);
}

static void monitor_on_report(struct loop_timer *t)
{
    struct loop_monitor *m = container_of(t, struct loop_monitor, report);
    struct err err = ERR_INIT;

    if (isolated_start(&m->reporter, m->loop, REPORT_DEADLINE_MS, reporter_run, reporter_on_done, &err) < 0)
        reporter_on_done(&m->reporter, &(struct isolated_result){ .err = &err });
}

/* ---- the thread ---- */

static void begin_reporting(struct loop_monitor *m)
{
    AUTO(free) char *location = thread_wait_location(m->watched_thread);

    m->cause =
        xasprintf("the event loop is blocked%s", is_writing_log(m->watched_thread) ? " writing the log" : location);
    m->blocked_wall_ns = clock_wall_ns();
    if (m->kubeconfig)
        monitor_on_report(&m->report);
    monitor_log(m, "the agent makes no progress", "cause", m->cause);
}

/* The agent sees the condition in its watch of the node, and corrects it. */
static void end_reporting(struct loop_monitor *m)
{
    free(TAKE_PTR(m->cause));
    loop_fd_stop(&m->listener);
    loop_timer_stop(&m->report);
    isolated_cancel(&m->reporter);
}

static void monitor_on_sample(struct loop_timer *t)
{
    struct loop_monitor *m = container_of(t, struct loop_monitor, sample);
    const bool blocked = loop_progress_update(&m->progress, m->beats, m->opts.stall_timeout_ms);

    loop_timer_start(t, stall_interval_ms(m->opts.stall_timeout_ms));
    if (!blocked) {
        end_reporting(m);
        return;
    }
    if (!m->cause)
        begin_reporting(m);
    if (m->opts.plain_listener_fd >= 0) /* If this fails, the clients time out. */
        (void)loop_fd_start(&m->listener, m->opts.plain_listener_fd, LOOP_READ);
}

static void monitor_on_stop(struct loop_fd *f, int events)
{
    (void)events;
    loop_stop(f->loop);
}

static void *loop_monitor_main(void *arg)
{
    struct loop_monitor *m = arg;
    struct err err = ERR_INIT;

    if (blocker_watch_start(&m->blocker_watch, m->loop, &err) < 0)
        monitor_log(m, "a pod that blocks the event loop will not be quarantined", "error", err.msg);
    loop_timer_start(&m->sample, 0);
    loop_run(m->loop);
    blocker_watch_stop(&m->blocker_watch);
    end_reporting(m);
    loop_timer_stop(&m->sample);
    return NULL;
}

static int monitor_start_thread(struct loop_monitor *m)
{
    sigset_t all, before;
    int r;

    m->stop_fd = eventfd(0, EFD_CLOEXEC);
    r = m->stop_fd < 0 ? -errno : loop_fd_start(&m->stop, m->stop_fd, LOOP_READ);
    if (r < 0)
        return r;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    r = -pthread_create(&m->thread, NULL, loop_monitor_main, m);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    m->has_thread = r == 0;
    return r;
}

int loop_monitor_new(const struct loop *watched, const struct health_opts *opts, struct blocker_limits limits,
                     struct loop_monitor **ret, struct err *err)
{
    struct loop *loop = NULL;

    if (loop_new(&loop, err) < 0)
        return err->code;
    struct loop_monitor *m = NEW(struct loop_monitor);
    *m = (struct loop_monitor){ .opts = *opts, .watched_thread = gettid(), .loop = loop };
    m->kubeconfig = path_absolute(opts->kubeconfig);
    m->identity_file = path_absolute(opts->identity_file);
    blocker_watch_init(&m->blocker_watch, watched, limits);
    loop_timer_init(&m->sample, loop, "monitor", monitor_on_sample);
    loop_timer_init(&m->report, loop, "monitor report", monitor_on_report);
    loop_fd_init(&m->stop, loop, "monitor stop", monitor_on_stop);
    loop_fd_init(&m->listener, loop, "monitor listener", monitor_on_connection);
    const int r = monitor_start_thread(m);
    if (r < 0) {
        loop_monitor_free(m);
        return err_errno(err, -r, "start the thread that monitors the event loop");
    }
    *ret = m;
    return 0;
}

struct loop_monitor *loop_monitor_free(struct loop_monitor *m)
{
    if (!m)
        return NULL;
    if (m->has_thread) {
        (void)eventfd_write(m->stop_fd, 1);
        (void)pthread_join(m->thread, NULL);
    }
    loop_fd_stop(&m->stop);
    loop_free(m->loop);
    cleanup_close(&m->stop_fd);
    free(m->kubeconfig);
    free(m->identity_file);
    free(m);
    return NULL;
}

void loop_monitor_beat(struct loop_monitor *m)
{
    m->beats++;
}
