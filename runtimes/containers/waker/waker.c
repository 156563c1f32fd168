/* SPDX-License-Identifier: Apache-2.0 */
/* waker.c - the waker's requests and its loop. README.md has the design. */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/str.h"
#include "waker_private.h"

#undef fork /* The child continues in this program, while the caller waits for the parent to exit. */

enum { REQUEST_TIMEOUT_MS = 5000, THAW_RETRY_MS = 100, WAKER_NICE = -10 };
/* On cgroup v1, a killed process stays until it is thawed, and the kernel has no event for that. */
enum { KILL_CHECK_MS = 60000 };
enum { UNUSED_MS = 60000 }; /* The waker exits if the agent no longer asks about a pod that is not frozen. */
enum { AT_SIGNALS, AT_LISTENER, AT_TRIM_CLIENT, AT_TRIM_PROCESS, AT_TAPS };

enum waker_state { WAKER_OBSERVING, WAKER_TRIMMING, WAKER_TRIMMING_URGENTLY, WAKER_FROZEN };

struct waker {
    struct waker_pod pod;
    struct traffic traffic;
    enum waker_state state;
    int64_t asked_boot_ms;
    int signals;
    int lock;                 /* the exclusive lock on the sandbox's directory; -1 in the state WAKER_OBSERVING */
    int reclaimer;            /* a pidfd, or -1 */
    int watcher;              /* the connection that waits for the thaw, or -1 */
    int trim_client;          /* the connection that waits for the end of the trim, or -1 */
    int user_watcher;         /* the connection that waits for a user's request, or -1 */
    bool had_busy_connection; /* The costly check then also runs before a freeze, which would stall the connection. */
    bool has_current_pages;   /* No user has come since the pod's pages were recorded. */
    bool should_prefetch;     /* No prefetch has followed the last reclaim. */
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

/* ---- the end of a trim or a freeze ---- */

static void waker_prefetch(struct waker *w)
{
    if (TAKE(w->should_prefetch, false))
        prefetch_start(&w->pod);
}

static void waker_wake(struct waker *w, enum waker_cause cause)
{
    if (w->reclaimer >= 0)
        (void)syscall(SYS_pidfd_send_signal, w->reclaimer, SIGKILL, NULL, 0);
    if (w->lock >= 0) {
        while (freezer_thaw(&w->pod, NULL) < 0)
            (void)poll(NULL, 0, THAW_RETRY_MS);
        if (cause == WAKER_BY_TRAFFIC)
            waker_prefetch(w);
        if (w->state == WAKER_FROZEN)
            (void)traffic_set_frozen(&w->traffic, false, NULL);
        (void)flock(w->lock, LOCK_UN); /* A child may still have a copy of the descriptor. */
        w->asked_boot_ms = clock_boot_ms();
    }
    w->state = WAKER_OBSERVING;
    cleanup_close(&w->reclaimer);
    cleanup_close(&w->lock);
    if (w->watcher >= 0)
        (void)waker_respond(w->watcher, (int)cause, "");
    cleanup_close(&w->watcher);
    if (w->trim_client >= 0)
        (void)waker_respond(w->trim_client, -EBUSY,
                            cause == WAKER_BY_TRAFFIC ? "a request has arrived" : "an operation needs the pod");
    cleanup_close(&w->trim_client);
}

static void waker_finish_trim(struct waker *w)
{
    AUTO(close) int client = TAKE_FD(w->trim_client);

    waker_wake(w, WAKER_BY_OPERATION);
    (void)waker_respond(client, 0, "");
}

static void waker_on_packets(struct waker *w)
{
    if (w->state == WAKER_FROZEN)
        waker_wake(w, WAKER_BY_TRAFFIC);
    if (!traffic_collect(&w->traffic))
        return;
    cleanup_close(&w->user_watcher);
    w->has_current_pages = false;
    if (w->state == WAKER_TRIMMING)
        waker_wake(w, WAKER_BY_TRAFFIC);
    else if (w->state == WAKER_OBSERVING)
        waker_prefetch(w);
}

/* ---- requests ---- */

static int waker_lock(struct waker *w, enum waker_state state, struct err *err)
{
    waker_wake(w, WAKER_BY_OPERATION);
    const int r = file_hold(w->pod.dir, true, &w->lock);
    if (r == -EBUSY)
        return err_set(err, r, "an operation needs the pod");
    if (r < 0)
        return err_errno(err, -r, "lock the sandbox");
    w->state = state;
    return waker_undo(w->pod.dir, err);
}

/* This POSIX lock is for waker_kill(). It must follow the write of the record, which closes the same directory and so
 * would release it. */
static void waker_sign_lock(const struct waker *w)
{
    (void)fcntl(w->lock, F_SETLK, &(struct flock){ .l_type = F_RDLCK });
}

static void waker_start_reclaim(struct waker *w, enum rt_sleep_verb verb)
{
    const bool records_pages = !TAKE(w->has_current_pages, true);

    (void)malloc_trim(0);
    w->should_prefetch = true;
    w->reclaimer = reclaim_start(&w->pod, verb, records_pages);
}

/* No packet falls between these steps. One that comes after traffic_collect() stays in its socket, and ends the sleep.
 * An earlier one has been counted, or else its thread is still running or is done with it. */
static int waker_freeze_if_idle(struct waker *w, const struct waker_request *request, struct err *err)
{
    const enum connection_rule rule = request->verb == RT_SLEEP_FREEZE ? CONNECTION_IS_OPEN : CONNECTION_IS_IN_USE;

    if (waker_lock(w, WAKER_FROZEN, err) < 0)
        return err->code;
    if (traffic_follow_interfaces(&w->traffic, err) < 0)
        return err->code;
    if (traffic_set_frozen(&w->traffic, true, err) < 0)
        return err->code;
    (void)traffic_collect(&w->traffic);
    if (w->traffic.activity.had_packets || w->traffic.activity.is_incomplete)
        return err_set(err, -EBUSY, "traffic has arrived");
    if (w->had_busy_connection || rule == CONNECTION_IS_OPEN) {
        if (connections_check_idle(rule, request->idle_ms, err) < 0)
            return err->code;
    }
    if (tasks_check_idle(&w->pod, err) < 0)
        return err->code;
    if (freezer_freeze(&w->pod, err) < 0)
        return err->code;
    waker_sign_lock(w);
    w->had_busy_connection = connections_check_idle(rule, request->idle_ms, err) < 0;
    return err->code;
}

static void waker_on_freeze(struct waker *w, int *connection, const struct waker_request *request)
{
    struct err err = ERR_INIT;

    if (waker_freeze_if_idle(w, request, &err) < 0)
        waker_wake(w, WAKER_BY_FAULT);
    /* If the agent has died meanwhile, its successor may have looked for the record too early. */
    if (!waker_respond(*connection, err.code, err.msg) || err.code < 0) {
        waker_wake(w, WAKER_BY_FAULT);
        return;
    }
    w->watcher = TAKE_FD(*connection);
    waker_start_reclaim(w, (enum rt_sleep_verb)request->verb);
}

static int waker_prepare_trim(struct waker *w, const struct waker_request *request, struct err *err)
{
    const bool is_urgent = request->verb == RT_SLEEP_TRIM_URGENT;

    if (request->verb == RT_SLEEP_TRIM) {
        if (connections_check_idle(CONNECTION_IS_STREAMING, request->idle_ms, err) < 0)
            return err->code;
        w->has_current_pages = false;
    }
    if (is_urgent || clock_boot_ms() - w->traffic.tolerated_boot_ms >= request->idle_ms)
        w->traffic.tolerated.flows_len = 0;
    if (waker_lock(w, is_urgent ? WAKER_TRIMMING_URGENTLY : WAKER_TRIMMING, err) < 0)
        return err->code;
    return reclaim_allow(&w->pod, err);
}

static void waker_on_trim(struct waker *w, int *connection, const struct waker_request *request)
{
    struct err err = ERR_INIT;

    if (waker_prepare_trim(w, request, &err) < 0) {
        waker_wake(w, WAKER_BY_FAULT);
        (void)waker_respond(*connection, err.code, err.msg);
        return;
    }
    waker_sign_lock(w);
    w->trim_client = TAKE_FD(*connection);
    waker_start_reclaim(w, (enum rt_sleep_verb)request->verb);
    if (w->reclaimer < 0) /* The child may have ended already. */
        waker_finish_trim(w);
}

static void waker_on_sample(struct waker *w, int connection, const struct waker_request *request)
{
    struct waker_response response = { .code = 0 };
    struct err err = ERR_INIT;

    if (w->traffic.len == 0) {
        if (traffic_follow_interfaces(&w->traffic, &err) < 0) {
            (void)waker_respond(connection, err.code, err.msg);
            return;
        }
    }
    if (w->state != WAKER_FROZEN)
        waker_on_packets(w);
    response.activity = w->traffic.activity;
    if (send(connection, &response, sizeof(response), MSG_NOSIGNAL) >= 0)
        traffic_start_sample(&w->traffic, &request->monitoring);
}

static void waker_serve(struct waker *w)
{
    AUTO(close) int connection = accept4(WAKER_LISTENER_FD, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct waker_request request = { .verb = 0 };

    if (connection < 0)
        (void)poll(NULL, 0, THAW_RETRY_MS);
    if (connection < 0)
        return;
    if (poll(&(struct pollfd){ .fd = connection, .events = POLLIN }, 1, REQUEST_TIMEOUT_MS) <= 0)
        return;
    if (recv(connection, &request, sizeof(request), 0) < (ssize_t)sizeof(request))
        return;
    w->asked_boot_ms = clock_boot_ms();
    switch (request.verb) {
    case RT_SLEEP_SAMPLE:
        waker_on_sample(w, connection, &request);
        break;
    case RT_SLEEP_TRIM:
    case RT_SLEEP_TRIM_AGAIN:
    case RT_SLEEP_TRIM_URGENT:
        waker_on_trim(w, &connection, &request);
        break;
    case RT_SLEEP_FREEZE:
    case RT_SLEEP_FREEZE_CONNECTED:
        waker_on_freeze(w, &connection, &request);
        break;
    case RT_SLEEP_AWAIT_THAW:
        cleanup_close(&w->watcher);
        w->watcher = TAKE_FD(connection);
        if (w->state != WAKER_FROZEN)
            waker_wake(w, WAKER_BY_TRAFFIC);
        break;
    case RT_SLEEP_AWAIT_USER:
        cleanup_close(&w->user_watcher);
        w->user_watcher = TAKE_FD(connection);
        break;
    case RT_SLEEP_THAW:
    case RT_SLEEP_WAKE:
        w->quits = request.verb == RT_SLEEP_WAKE;
        waker_wake(w, WAKER_BY_OPERATION);
        (void)waker_respond(connection, 0, "");
        break;
    default:
        (void)waker_respond(connection, -ENOSYS, "the pod's waker does not know the request");
    }
}

/* ---- the loop ---- */

static int waker_timeout_ms(const struct waker *w)
{
    if (w->state == WAKER_FROZEN)
        return w->pod.is_v1 ? KILL_CHECK_MS : -1;
    if (w->state != WAKER_OBSERVING)
        return -1;
    const int64_t left_ms = w->asked_boot_ms + UNUSED_MS - clock_boot_ms();
    return (int)MAX(left_ms, 0);
}

static void waker_step(struct waker *w)
{
    struct pollfd fds[AT_TAPS + LIMIT_POD_INTERFACES] = {
        [AT_SIGNALS] = { .fd = w->signals, .events = POLLIN },
        [AT_LISTENER] = { .fd = WAKER_LISTENER_FD, .events = POLLIN },
        [AT_TRIM_CLIENT] = { .fd = w->trim_client }, /* It reports only a hang-up. */
        [AT_TRIM_PROCESS] = { .fd = w->trim_client >= 0 ? w->reclaimer : -1, .events = POLLIN },
    };
    const bool is_frozen = w->state == WAKER_FROZEN;
    const size_t taps = is_frozen || !w->traffic.activity.has_more ? w->traffic.len : 0;
    bool has_packets = false;

    for (size_t i = 0; i < taps; i++)
        fds[AT_TAPS + i] = (struct pollfd){ .fd = w->traffic.taps[i].fd, .events = POLLIN };
    const int ready = poll(fds, AT_TAPS + taps, waker_timeout_ms(w));
    if (fds[AT_TRIM_CLIENT].revents || fds[AT_TRIM_PROCESS].revents)
        waker_finish_trim(w);
    for (size_t i = 0; i < taps; i++)
        if (fds[AT_TAPS + i].revents)
            has_packets = true;
    if (has_packets)
        waker_on_packets(w);
    w->quits = fds[AT_SIGNALS].revents || (ready == 0 && !is_frozen);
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
                       .watcher = -1,
                       .trim_client = -1,
                       .user_watcher = -1,
                       .asked_boot_ms = clock_boot_ms() };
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
