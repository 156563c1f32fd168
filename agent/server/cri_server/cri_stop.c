/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri_stop.c - StopContainer. It only sends signals, so it needs neither the agent nor the agent's lock.
 *
 *   stop signal ─▶ SIGKILL after the timeout ─▶ the process exits ─▶ its supervisor records the exit ─▶ response
 */
#include <errno.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "container/manager.h"
#include "cri_api/lifecycle.h"
#include "cri_private.h"

enum { EXIT_CHECK_MS = 50, WAKE_RETRY_MS = 50 };

struct cri_stop {
    struct cri *cri;
    struct grpc_call *call;
    char *id;
    int pidfd, hold_fd;
    struct loop_fd exit;
    struct loop_timer wake, kill, check;
};

/* The method is idempotent, so a container that has gone is no error. */
static void cri_stop_end(struct cri_stop *s, const struct err *err)
{
    if (err->code && err->code != -ENOENT)
        cri_fail(s->call, err);
    else
        grpc_respond(s->call, &(struct protobuf_nothing){ .unused = false });
    loop_fd_stop(&s->exit);
    loop_timer_stop(&s->wake);
    loop_timer_stop(&s->kill);
    loop_timer_stop(&s->check);
    cleanup_close(&s->pidfd);
    cleanup_close(&s->hold_fd);
    free(s->id);
    free(s);
}

static void cri_stop_fail(struct cri_stop *s, int errnum)
{
    struct err err = ERR_INIT;

    (void)err_errno(&err, errnum, "stop container %s", s->id);
    cri_stop_end(s, &err);
}

/* Returns the container if it is running. Otherwise it ends the call, frees s and returns NULL. */
static const struct rt_container *cri_stop_find(struct cri_stop *s)
{
    struct err err = ERR_INIT;
    const struct rt_container *x = cri_find_container(s->cri, s->id, &err);

    if (x && x->state == RT_CONTAINER_RUNNING)
        return x;
    if (x)
        err_clear(&err);
    (void)map_remove(&s->cri->signalled, s->id);
    cri_stop_end(s, &err);
    return NULL;
}

static void cri_stop_signal(struct cri_stop *s, int signum)
{
    if (syscall(SYS_pidfd_send_signal, s->pidfd, signum, NULL, 0) < 0 && errno != ESRCH)
        cri_stop_fail(s, errno);
}

/* A signal stays pending while the pod sleeps, so the pod is held awake until the call ends. */
static void cri_stop_on_wake(struct loop_timer *t)
{
    struct cri_stop *s = container_of(t, struct cri_stop, wake);
    const struct rt_container *x = cri_stop_find(s);

    if (x && !rt_sandboxes_hold_awake(s->cri->sandboxes, x->sandbox_id, &s->hold_fd))
        loop_timer_start(t, WAKE_RETRY_MS);
}

static void cri_stop_on_timeout(struct loop_timer *t)
{
    cri_stop_signal(container_of(t, struct cri_stop, kill), SIGKILL);
}

static void cri_stop_on_check(struct loop_timer *t)
{
    if (cri_stop_find(container_of(t, struct cri_stop, check)))
        loop_timer_start(t, EXIT_CHECK_MS);
}

static void cri_stop_on_exit(struct loop_fd *f, int events)
{
    (void)events;
    loop_fd_stop(f);
    loop_timer_start(&container_of(f, struct cri_stop, exit)->check, 0);
}

static void cri_stop_on_cancel(void *user)
{
    cri_stop_fail(user, ECANCELED);
}

void cri_stop_container(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_stop_container_request *q = request;
    struct cri_stop *s = NEW(struct cri_stop);

    *s = (struct cri_stop){ .cri = user, .call = call, .id = xstrdup(q->container_id), .pidfd = -1, .hold_fd = -1 };
    loop_fd_init(&s->exit, s->cri->loop, "cri stop", cri_stop_on_exit);
    loop_timer_init(&s->wake, s->cri->loop, "cri stop", cri_stop_on_wake);
    loop_timer_init(&s->kill, s->cri->loop, "cri stop", cri_stop_on_timeout);
    loop_timer_init(&s->check, s->cri->loop, "cri stop", cri_stop_on_check);
    grpc_call_on_cancel(call, cri_stop_on_cancel, s);
    const struct rt_container *x = cri_stop_find(s);
    if (!x)
        return;
    free(s->id); /* It may be a prefix. */
    s->id = xstrdup(x->id);
    s->pidfd = (int)syscall(SYS_pidfd_open, (pid_t)x->pid, 0);
    const int r = s->pidfd < 0 ? -errno : loop_fd_start(&s->exit, s->pidfd, LOOP_READ);
    if (r == -ESRCH) {
        loop_timer_start(&s->check, 0);
        return;
    }
    if (r < 0) {
        cri_stop_fail(s, -r);
        return;
    }
    x = cri_stop_find(s); /* A second check guards against the reuse of the pid. */
    if (!x)
        return;
    loop_timer_start(&s->wake, 0);
    if (q->timeout > 0 && q->timeout < INT32_MAX)
        loop_timer_start(&s->kill, q->timeout * 1000);
    int signum = SIGTERM;
    (void)signal_name_parse(str_or(x->stop_signal, "SIGTERM"), &signum);
    if (q->timeout <= 0) {
        cri_stop_signal(s, SIGKILL);
        return;
    }
    /* Many programs abort their shutdown at a second stop signal. */
    if (rt_container_stop_signal_was_sent(s->cri->view->manager, s->id))
        return;
    const bool was_signalled = map_put(&s->cri->signalled, s->id, s->cri);
    if (!was_signalled)
        cri_stop_signal(s, signum);
}
