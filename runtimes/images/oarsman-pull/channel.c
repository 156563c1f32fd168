/* SPDX-License-Identifier: Apache-2.0 */
#include "channel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fiber.h"
#include "base/mem.h"
#include "base/unix_socket.h"
#include "fetch.h"

struct call {
    struct list node;
    struct puller_command command;
    int pipe_fd;
    struct fiber *fiber;
    bool awaits_grant;
    int grant;
};

enum cas_state { CAS_ABSENT, CAS_REQUESTED, CAS_PRESENT };

static struct {
    struct loop *loop;
    struct puller_config config;
    struct registry *registry; /* It is NULL before PULLER_CONFIGURE. */
    struct list calls;
    enum cas_state cas;
    struct fiber_queue waiters; /* for any command */
    struct loop_timer heartbeat;
} channel;

static _Noreturn void channel_die(const char *step, int errnum)
{
    (void)fprintf(stderr, "%s: %s\n", step, strerror(errnum));
    _exit(EXIT_FAILURE);
}

static struct call *channel_find_call(uint32_t id)
{
    struct call *c;

    list_each(c, &channel.calls, struct call, node) {
        if (c->command.id == id)
            return c;
    }
    return NULL;
}

/* ---- reports ---- */

/* It blocks while the store is busy, which only delays the downloads. */
static void channel_send(const struct puller_report *report)
{
    while (send(PULLER_CHANNEL_FD, report, sizeof(*report), MSG_NOSIGNAL) < 0) {
        if (errno != EINTR)
            channel_die("send to the image store", errno);
    }
}

static void channel_on_heartbeat(struct loop_timer *t)
{
    channel_send(&(struct puller_report){ .type = PULLER_HEARTBEAT });
    loop_timer_start(t, PULLER_HEARTBEAT_MS);
}

static void channel_warn(const char *message)
{
    struct puller_report report = { .type = PULLER_WARNING };

    (void)snprintf(report.text, sizeof(report.text), "%s", message);
    channel_send(&report);
}

static int channel_load_system_cas(void)
{
    if (channel.cas == CAS_ABSENT) {
        channel.cas = CAS_REQUESTED;
        channel_send(&(struct puller_report){ .type = PULLER_WANT_SYSTEM_CAS });
    }
    while (channel.cas != CAS_PRESENT) {
        if (fiber_queue_wait(&channel.waiters) < 0)
            return -ECANCELED;
    }
    return 0;
}

static int channel_reserve(uint32_t call_id, size_t chunks)
{
    struct call *c = channel_find_call(call_id);

    c->awaits_grant = true;
    channel_send(&(struct puller_report){ .type = PULLER_RESERVE, .id = call_id, .chunks = (uint32_t)chunks });
    while (c->awaits_grant) {
        if (fiber_queue_wait(&channel.waiters) < 0)
            return -ECANCELED;
    }
    return c->grant;
}

/* ---- calls ---- */

static void call_run(void *user)
{
    struct call *c = user;
    struct puller_report result = { .type = PULLER_RESULT, .id = c->command.id };
    struct err err = ERR_INIT;

    while (!channel.registry) {
        if (fiber_queue_wait(&channel.waiters) < 0)
            return;
    }

    struct registry *r = channel.registry;
    if (c->command.type == PULLER_GET_BLOB)
        result.code = fetch_blob(r, &c->command, c->pipe_fd, &result, &err);
    else if (c->command.type == PULLER_BLAME)
        result.code = fetch_blame(r, &c->command, &result, &err);
    else
        result.code = fetch_document(r, &c->command, c->pipe_fd, &result, &err);
    if (fiber_is_cancelled())
        return;

    if (result.code < 0)
        (void)snprintf(result.text, sizeof(result.text), "%s", err.msg);
    if (registry_may_retry(r))
        result.flags |= PULLER_MAY_RETRY;
    result.credential = r->accepted_credential;
    channel_send(&result);
}

static void call_start(const struct puller_command *command, int pipe_fd)
{
    struct call *c = NEW(struct call);

    c->command = *command;
    c->pipe_fd = pipe_fd;
    c->fiber = fiber_start(channel.loop, "puller", call_run, c);
    list_push_back(&channel.calls, &c->node);
}

static void call_free(struct call *c)
{
    (void)fiber_free(c->fiber);
    list_remove(&c->node);
    cleanup_close(&c->pipe_fd);
    free(c);
}

/* ---- commands ---- */

/* *ret_fd is the command's descriptor, or -1. */
static void channel_receive(struct puller_command *ret, int *ret_fd)
{
    for (;;) {
        const ssize_t n = unix_receive(PULLER_CHANNEL_FD, ret, sizeof(*ret), ret_fd, 1, MSG_DONTWAIT);

        if (n == 0)
            _exit(EXIT_SUCCESS);
        if (n == -EAGAIN || n == -EINTR) {
            const int r = fiber_wait_fd(PULLER_CHANNEL_FD, LOOP_READ, -1);

            if (r < 0)
                channel_die("wait for the image store", -r);
            continue;
        }
        if (n < 0)
            channel_die("receive from the image store", (int)-n);
        if ((size_t)n != sizeof(*ret))
            channel_die("receive from the image store", EPROTO);
        return;
    }
}

/* The configuration and the pool last as long as the process. */
static void channel_configure(int fd)
{
    static const struct store_services store = {
        .warn = channel_warn,
        .load_system_cas = channel_load_system_cas,
        .reserve = channel_reserve,
    };
    struct stat st;

    if (fstat(fd, &st) < 0)
        channel_die("read the configuration", errno);
    void *data = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED)
        channel_die("read the configuration", errno);
    const int r = puller_config_decode(data, (size_t)st.st_size, arena_new(SIZE_MAX), &channel.config);
    if (r < 0)
        channel_die("decode the configuration", -r);
    (void)munmap(data, (size_t)st.st_size);

    const struct http_pool_opts pool = { .name = "images",
                                         .user_agent = channel.config.user_agent,
                                         .http1_only = true };
    channel.registry = registry_new(channel.loop, http_pool_new(channel.loop, &pool), &channel.config, &store);
}

static void channel_handle(const struct puller_command *command, int *fd)
{
    struct call *c = channel_find_call(command->id);

    switch (command->type) {
    case PULLER_CONFIGURE:
        channel_configure(*fd);
        break;
    case PULLER_GET_DOCUMENT:
    case PULLER_GET_DIGEST:
    case PULLER_GET_BLOB:
    case PULLER_BLAME:
        call_start(command, TAKE_FD(*fd));
        break;
    case PULLER_CANCEL:
        if (c)
            call_free(c);
        break;
    case PULLER_RETRY:
        registry_prepare_retry(channel.registry);
        break;
    case PULLER_GRANT:
        if (!c)
            break;
        c->awaits_grant = false;
        c->grant = command->code;
        break;
    case PULLER_SYSTEM_CAS:
        if (dup3(*fd, SYSTEM_CAS_FD, O_CLOEXEC) < 0)
            channel_die("receive the system's CA certificates", errno);
        channel.cas = CAS_PRESENT;
        break;
    default:
        channel_die("receive from the image store", EPROTO);
    }
}

static void channel_run(void *user)
{
    (void)user;
    for (;;) {
        struct puller_command command;
        AUTO(close) int fd = -1;
        struct call *c;

        channel_receive(&command, &fd);
        channel_handle(&command, &fd);
        fiber_queue_wake_all(&channel.waiters);
        list_each(c, &channel.calls, struct call, node) {
            if (fiber_is_done(c->fiber))
                call_free(c);
        }
    }
}

void channel_serve(struct loop *loop)
{
    channel.loop = loop;
    list_init(&channel.calls);
    fiber_queue_init(&channel.waiters);
    loop_timer_init(&channel.heartbeat, loop, "heartbeat", channel_on_heartbeat);
    loop_timer_start(&channel.heartbeat, PULLER_HEARTBEAT_MS);

    (void)fiber_start(loop, "puller", channel_run, NULL);
    loop_run(loop);
    channel_die("run the event loop", ECANCELED);
}
