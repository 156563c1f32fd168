/* SPDX-License-Identifier: Apache-2.0 */
/* cri_stop.c - StopContainer. It only sends signals, so it needs neither the agent nor the agent's lock. */
#include <errno.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "container/manager.h"
#include "cri_api/lifecycle.h"
#include "cri_private.h"

enum { EXIT_CHECK_MS = 50, WAKE_RETRY_MS = 50 };

struct cri_stop {
    struct cri *cri;
    const char *id;
    const struct rt_container *container; /* It is valid until the next wait. */
    int pidfd, hold_fd;
    bool is_awake;
};

/* Refreshes s->container. Returns -ENOENT unless it is running. */
static int cri_stop_find(struct cri_stop *s, struct err *err)
{
    s->container = cri_find_container(s->cri, s->id, err);
    if (s->container && s->container->state == RT_CONTAINER_RUNNING)
        return 0;

    (void)map_remove(&s->cri->signalled, s->id);
    return s->container ? -ENOENT : err->code;
}

static int cri_stop_signal(struct cri_stop *s, int signum, struct err *err)
{
    if (syscall(SYS_pidfd_send_signal, s->pidfd, signum, NULL, 0) < 0 && errno != ESRCH)
        return err_errno(err, errno, "stop container %s", s->id);
    return 0;
}

/* Many programs abort their shutdown at a second stop signal. */
static int cri_stop_signal_once(struct cri_stop *s, struct err *err)
{
    int signum = SIGTERM;

    if (rt_container_stop_signal_was_sent(s->cri->view->manager, s->id))
        return 0;
    const bool was_signalled = map_put(&s->cri->signalled, s->id, s->cri);
    if (was_signalled)
        return 0;

    (void)signal_name_parse(str_or(s->container->stop_signal, "SIGTERM"), &signum);
    return cri_stop_signal(s, signum, err);
}

/* A signal stays pending while the pod sleeps, so the pod is held awake until the call ends. */
static int cri_stop_wait_for_exit(struct cri_stop *s, int64_t deadline_boot_ms, struct err *err)
{
    for (;;) {
        if (!s->is_awake) {
            const int r = cri_stop_find(s, err);
            if (r < 0)
                return r;
            s->is_awake = rt_sandboxes_hold_awake(s->cri->sandboxes, s->container->sandbox_id, &s->hold_fd);
        }

        int64_t wait_ms = deadline_boot_ms - clock_boot_ms();
        if (wait_ms <= 0)
            return -ETIMEDOUT;
        if (wait_ms > WAKE_RETRY_MS && !s->is_awake)
            wait_ms = WAKE_RETRY_MS;

        const int r = fiber_wait_fd(s->pidfd, LOOP_READ, wait_ms);
        if (r == 0)
            return 0;
        if (r != -ETIMEDOUT)
            return err_errno(err, -r, "stop container %s", s->id);
    }
}

static int cri_stop_process(struct cri_stop *s, int64_t timeout_s, struct err *err)
{
    const int64_t endless_ms = clock_boot_ms() + INT64_C(1000) * INT32_MAX;

    s->pidfd = (int)syscall(SYS_pidfd_open, (pid_t)s->container->pid, 0);
    if (s->pidfd < 0)
        return errno == ESRCH ? 0 : err_errno(err, errno, "stop container %s", s->id);

    int r = cri_stop_find(s, err); /* A second check guards against the reuse of the pid. */
    if (r < 0)
        return r;

    if (timeout_s > 0) {
        r = cri_stop_signal_once(s, err);
        if (r < 0)
            return r;
        r = cri_stop_wait_for_exit(s, timeout_s < INT32_MAX ? clock_boot_ms() + timeout_s * 1000 : endless_ms, err);
        if (r != -ETIMEDOUT)
            return r;
    }

    r = cri_stop_signal(s, SIGKILL, err);
    if (r < 0)
        return r;
    return cri_stop_wait_for_exit(s, endless_ms, err);
}

/* Returns -ENOENT once the supervisor has recorded the exit. */
static int cri_stop_wait_for_record(struct cri_stop *s, struct err *err)
{
    for (;;) {
        const int r = cri_stop_find(s, err);
        if (r < 0)
            return r;
        if (fiber_sleep(EXIT_CHECK_MS) < 0)
            return fiber_check_cancelled(err);
    }
}

static int serve_container_stop(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_stop_container_request *q = request;
    struct cri_stop s = { .cri = c, .id = q->container_id, .pidfd = -1, .hold_fd = -1 };
    AUTO(free) char *full_id = NULL;

    int r = cri_stop_find(&s, err);
    if (r == 0) {
        full_id = xstrdup(s.container->id);
        s.id = full_id;
        r = cri_stop_process(&s, q->timeout, err);
    }
    if (r == 0)
        r = cri_stop_wait_for_record(&s, err);

    cleanup_close(&s.pidfd);
    cleanup_close(&s.hold_fd);
    if (r != -ENOENT) /* The method is idempotent, so a container that has gone is no error. */
        return r;
    grpc_respond(call, &(struct protobuf_nothing){ .unused = false });
    return 0;
}

void cri_stop_container(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_container_stop);
}
