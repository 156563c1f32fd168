/* SPDX-License-Identifier: Apache-2.0 */
/* waker.c - the waker's requests and its loop. README.md has the design. */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "base/str.h"
#include "waker_private.h"

#undef fork /* The child continues in this program, while the caller waits for the parent to exit. */

enum { REQUEST_TIMEOUT_MS = 5000, THAW_RETRY_MS = 100, WAKER_NICE = -10 };
/* On cgroup v1, a killed process stays until it is thawed, and the kernel has no event for that. */
enum { KILL_CHECK_MS = 60000 };
enum { UNUSED_MS = 60000 }; /* The waker exits if the agent no longer asks about a pod that is awake. */
enum { AT_SIGNALS, AT_LISTENER, AT_TAPS };

struct waker {
    struct waker_pod pod;
    struct traffic traffic;
    int signals;
    int lock;                 /* the exclusive lock on the sandbox's directory; -1: the pod is awake */
    int reclaimer;            /* a pidfd, or -1 */
    int watcher;              /* the connection that waits for the wake-up, or -1 */
    bool had_busy_connection; /* The costly check then also runs before a freeze, which would stall the connection. */
    bool quits;
};

void waker_enter_child(const char *name, int nice)
{
    (void)close_range(WAKER_LISTENER_FD, ~0U, 0);
    (void)prctl(PR_SET_NAME, name);
    (void)setpriority(PRIO_PROCESS, 0, nice);
}

static bool waker_respond(int connection, int code, const char *message)
{
    struct waker_response response = { .code = code };

    memcpy(response.message, message, strnlen(message, sizeof(response.message)));
    return send(connection, &response, sizeof(response), MSG_NOSIGNAL) >= 0;
}

static void waker_wake(struct waker *w, enum waker_cause cause)
{
    if (w->reclaimer >= 0)
        (void)syscall(SYS_pidfd_send_signal, w->reclaimer, SIGKILL, NULL, 0);
    if (w->lock >= 0) {
        while (freezer_thaw(&w->pod, NULL) < 0)
            (void)poll(NULL, 0, THAW_RETRY_MS);
        if (cause == WAKER_BY_TRAFFIC)
            prefetch_start(&w->pod);
        (void)traffic_set_asleep(&w->traffic, false, NULL);
        w->traffic.was_seen = true;
        (void)flock(w->lock, LOCK_UN); /* A child may still have a copy of the descriptor. */
    }
    cleanup_close(&w->reclaimer);
    cleanup_close(&w->lock);
    if (w->watcher >= 0)
        (void)waker_respond(w->watcher, (int)cause, "");
    cleanup_close(&w->watcher);
}

/* No packet falls between these steps. One that comes after traffic_collect() stays in its socket, and ends the sleep.
 * An earlier one has been counted, or else its thread is still running or is done with it. */
static int waker_freeze_if_idle(struct waker *w, int64_t idle_ms, struct err *err)
{
    if (waker_undo(w->pod.dir, err) < 0)
        return err->code;
    if (traffic_follow_interfaces(&w->traffic, err) < 0)
        return err->code;
    if (traffic_set_asleep(&w->traffic, true, err) < 0)
        return err->code;
    if (traffic_collect(&w->traffic))
        return err_set(err, -EBUSY, "traffic has arrived");
    if (w->had_busy_connection) {
        if (connections_check_idle(idle_ms, err) < 0)
            return err->code;
    }
    if (tasks_check_idle(&w->pod, err) < 0)
        return err->code;
    if (freezer_freeze(&w->pod, err) < 0)
        return err->code;
    (void)fcntl(w->lock, F_SETLK, &(struct flock){ .l_type = F_RDLCK }); /* for waker_kill() */
    w->had_busy_connection = connections_check_idle(idle_ms, err) < 0;
    return err->code;
}

static void waker_on_sleep(struct waker *w, int *connection, int64_t idle_ms)
{
    struct err err = ERR_INIT;

    waker_wake(w, WAKER_BY_OPERATION);
    const int r = file_hold(w->pod.dir, true, &w->lock);
    if (r == -EBUSY)
        (void)err_set(&err, r, "an operation needs the pod");
    else if (r < 0)
        (void)err_errno(&err, -r, "lock the sandbox");
    else if (waker_freeze_if_idle(w, idle_ms, &err) < 0)
        waker_wake(w, WAKER_BY_FAULT);
    /* If the agent has died meanwhile, its successor may have looked for the record too early. */
    if (!waker_respond(*connection, err.code, err.msg) || err.code < 0) {
        waker_wake(w, WAKER_BY_FAULT);
        return;
    }
    w->watcher = TAKE_FD(*connection);
    (void)malloc_trim(0);
    w->reclaimer = reclaim_start(&w->pod);
}

static void waker_on_activity(struct waker *w, int connection)
{
    struct err err = ERR_INIT;
    bool had_traffic = false;

    if (w->traffic.len == 0) {
        if (traffic_follow_interfaces(&w->traffic, &err) < 0) {
            (void)waker_respond(connection, err.code, err.msg);
            return;
        }
    }
    if (w->lock < 0)
        had_traffic = traffic_collect(&w->traffic);
    if (waker_respond(connection, had_traffic, ""))
        w->traffic.was_seen = false;
}

static void waker_serve(struct waker *w)
{
    AUTO(close) int connection = accept4(WAKER_LISTENER_FD, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct waker_request request;

    if (connection < 0)
        (void)poll(NULL, 0, THAW_RETRY_MS);
    if (connection < 0)
        return;
    if (poll(&(struct pollfd){ .fd = connection, .events = POLLIN }, 1, REQUEST_TIMEOUT_MS) <= 0)
        return;
    if (recv(connection, &request, sizeof(request), 0) != (ssize_t)sizeof(request))
        return;
    switch (request.verb) {
    case WAKER_ACTIVITY:
        waker_on_activity(w, connection);
        break;
    case WAKER_SLEEP:
        waker_on_sleep(w, &connection, request.idle_ms);
        break;
    case WAKER_WATCH:
        cleanup_close(&w->watcher);
        w->watcher = TAKE_FD(connection);
        if (w->lock < 0)
            waker_wake(w, WAKER_BY_TRAFFIC);
        break;
    case WAKER_WAKE:
    case WAKER_QUIT:
        w->quits = request.verb == WAKER_QUIT;
        waker_wake(w, WAKER_BY_OPERATION);
        (void)waker_respond(connection, 0, "");
        break;
    default:
        (void)waker_respond(connection, -ENOSYS, "the pod's waker does not know the request");
    }
}

static void waker_step(struct waker *w)
{
    struct pollfd fds[AT_TAPS + LIMIT_POD_INTERFACES] = {
        [AT_SIGNALS] = { .fd = w->signals, .events = POLLIN },
        [AT_LISTENER] = { .fd = WAKER_LISTENER_FD, .events = POLLIN },
    };
    const bool is_asleep = w->lock >= 0;
    const size_t taps = is_asleep ? w->traffic.len : 0;

    for (size_t i = 0; i < taps; i++)
        fds[AT_TAPS + i] = (struct pollfd){ .fd = w->traffic.taps[i].fd, .events = POLLIN };
    int timeout_ms = UNUSED_MS;
    if (is_asleep)
        timeout_ms = w->pod.is_v1 ? KILL_CHECK_MS : -1;
    const int ready = poll(fds, AT_TAPS + taps, timeout_ms);
    for (size_t i = 0; i < taps; i++)
        if (fds[AT_TAPS + i].revents)
            waker_wake(w, WAKER_BY_TRAFFIC);
    w->quits = fds[AT_SIGNALS].revents || (ready == 0 && !is_asleep);
    bool must_wake = w->quits || ready < 0;
    if (!must_wake && ready == 0)
        must_wake = tasks_have_been_killed(&w->pod);
    if (must_wake)
        waker_wake(w, WAKER_BY_FAULT);
    else if (fds[AT_LISTENER].revents)
        waker_serve(w);
}

/* Every signal that can be caught thaws the pod before it ends the waker. The kernel reaps the children. */
static int waker_open_signals(void)
{
    sigset_t all;

    (void)sigfillset(&all);
    (void)sigdelset(&all, SIGCHLD);
    (void)sigdelset(&all, SIGCONT);
    if (signal(SIGCHLD, SIG_IGN) == SIG_ERR)
        return -1;
    if (sigprocmask(SIG_SETMASK, &all, NULL) < 0)
        return -1;
    return signalfd(-1, &all, SFD_CLOEXEC);
}

int waker_main(char **argv)
{
    struct waker w = { .pod = { .dir = argv[0], .is_v1 = str_eq(argv[1], "1"), .freezer = argv[2], .memory = argv[3] },
                       .signals = waker_open_signals(),
                       .lock = -1,
                       .reclaimer = -1,
                       .watcher = -1 };
    const pid_t child = w.signals < 0 ? -1 : fork();

    if (child != 0)
        return child < 0 ? errno : 0;
    (void)setsid();
    (void)prctl(PR_SET_NAME, "oarsman-waker");
    (void)setpriority(PRIO_PROCESS, 0, WAKER_NICE);
    (void)file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", "-1000", NULL);
    w.pod.pages = prefetch_new();
    while (!w.quits)
        waker_step(&w);
    (void)close(WAKER_LISTENER_FD); /* The packet sockets take long to close. */
    return 0;
}
