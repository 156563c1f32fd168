/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server.c - the prober's end of the channel, and the timeouts of its jobs.
 *
 * The time for which the loop has stalled is added to the timeouts.
 */
#include <errno.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/subject.h"
#include "base/unix_socket.h"
#include "job.h"
#include "probe/stall_meter.h"
#include "suspect.h"

struct prober_server {
    struct loop *loop;
    struct loop_fd source;
    struct buf in;
    struct buf fds; /* those that have arrived before their commands, as ints */
    struct buf out;
    struct loop_defer flush;
    struct map jobs; /* id → struct job */
    struct stall_meter stalls;

    struct err *err; /* why the loop has stopped */
};

/* ---- reports ---- */

/* This blocks if the agent is slow to read, which counts as a stall. */
static void prober_server_on_flush(struct loop_defer *d)
{
    struct prober_server *s = container_of(d, struct prober_server, flush);

    while (s->out.len > 0) {
        const ssize_t len = write(PROBER_CHANNEL_FD, s->out.data, s->out.len);

        if (len < 0 && errno == EINTR)
            continue;
        if (len < 0) {
            (void)err_errno(s->err, errno, "write to the agent");
            loop_stop(s->loop);
            return;
        }
        buf_consume(&s->out, (size_t)len);
    }
}

static void prober_server_report(struct prober_server *s, enum prober_report_type type, uint64_t id, int value,
                                 const char *text)
{
    const struct prober_report report = {
        .id = id,
        .type = (uint16_t)type,
        .value = (uint16_t)value,
        .text_len = (uint32_t)strnlen(text, PROBER_TEXT_BYTES),
    };

    buf_add(&s->out, &report, sizeof(report));
    buf_add(&s->out, text, report.text_len);
    loop_defer_start(&s->flush);
}

/* ---- jobs ---- */

static void prober_job_free(struct job *job)
{
    struct prober_server *s = job->server;

    (void)map_remove(&s->jobs, subject_key(job->id).text);
    stall_meter_release(&s->stalls);
    loop_timer_stop(&job->deadline);
    job->ops->free(job);
}

void job_finish(struct job *job, enum check_answer answer, const char *text)
{
    const bool is_throttled = job->is_throttled && answer == CHECK_BAD;

    prober_server_report(job->server, is_throttled ? PROBER_THROTTLED : PROBER_RESULT, job->id, (int)answer, text);
    prober_job_free(job);
}

void job_connect(struct job *job, int port)
{
    prober_server_report(job->server, PROBER_CONNECT, job->id, port, "");
}

static void prober_job_on_deadline(struct loop_timer *t)
{
    struct job *job = container_of(t, struct job, deadline);
    const int64_t stalled_ms = stall_meter_read_ms(&job->server->stalls);
    const int64_t lost_ms = stalled_ms - job->stalled_ms;

    job->stalled_ms = stalled_ms;
    if (lost_ms > 0)
        loop_timer_start(t, min_i64(lost_ms, job->timeout_ms));
    else
        job->ops->on_timeout(job);
}

static void prober_job_start(struct prober_server *s, const struct prober_command *command, int fd)
{
    struct err err = ERR_INIT;
    struct job *job = NULL;
    SUBJECT_SCOPE(command->owner);

    suspect_mark();
    const int r = command->type == PROBER_HTTP ? http_job_new(command, &job, &err) : grpc_job_new(command, &job, &err);
    if (r < 0) {
        (void)close(fd);
        prober_server_report(s, PROBER_RESULT, command->id, CHECK_UNKNOWN, err.msg);
        return;
    }

    stall_meter_acquire(&s->stalls);
    (void)map_put(&s->jobs, subject_key(command->id).text, job);
    job->loop = s->loop;
    job->server = s;
    job->id = command->id;
    job->timeout_ms = command->timeout_ms;
    job->stalled_ms = stall_meter_read_ms(&s->stalls);
    loop_timer_init(&job->deadline, s->loop, "probe", prober_job_on_deadline);
    if (job->timeout_ms)
        loop_timer_start(&job->deadline, job->timeout_ms);
    job->ops->on_connection(job, fd, NULL);
}

/* The job may have timed out meanwhile. */
static void prober_job_continue(struct job *job, int fd, const struct err *err)
{
    if (!job) {
        cleanup_close(&fd);
        return;
    }
    SUBJECT_SCOPE(job->deadline.subject);
    suspect_mark();
    job->ops->on_connection(job, fd, err);
}

/* ---- commands ---- */

static int prober_server_take_fd(struct prober_server *s)
{
    int fd = -1;

    if (s->fds.len >= sizeof(fd)) {
        memcpy(&fd, s->fds.data, sizeof(fd));
        buf_consume(&s->fds, sizeof(fd));
    }
    return fd;
}

static int prober_server_execute(struct prober_server *s, const char *data, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX); /* The agent has limited the pod's size. */
    struct prober_command command;
    struct err failure = ERR_INIT;

    if (protobuf_decode(&prober_command_message, data, len, arena, &command, err) < 0)
        return err->code;

    struct job *job = map_get(&s->jobs, subject_key(command.id).text);
    switch ((enum prober_command_type)command.type) {
    case PROBER_HTTP:
    case PROBER_GRPC:
        prober_job_start(s, &command, prober_server_take_fd(s));
        break;
    case PROBER_CONNECTION:
        prober_job_continue(job, prober_server_take_fd(s), NULL);
        break;
    case PROBER_NO_CONNECTION:
        (void)err_set(&failure, command.error, "%s", command.message);
        prober_job_continue(job, -1, &failure);
        break;
    case PROBER_CANCEL:
        if (job)
            prober_job_free(job);
        break;
    case PROBER_PING:
        prober_server_report(s, PROBER_PONG, 0, 0, "");
        break;
    }
    return 0;
}

static int prober_server_take_commands(struct prober_server *s, struct err *err)
{
    size_t used = 0;
    uint32_t len;

    while (s->in.len - used >= sizeof(len)) {
        memcpy(&len, s->in.data + used, sizeof(len));
        if (len > s->in.len - used - sizeof(len))
            break;
        if (prober_server_execute(s, s->in.data + used + sizeof(len), len, err) < 0)
            return err->code;
        used += sizeof(len) + len;
    }
    buf_consume(&s->in, used);
    return 0;
}

static int prober_server_receive(struct prober_server *s, struct err *err)
{
    char data[PROBER_READ_BYTES];
    int fds[PROBER_FDS_PER_SEND];

    const ssize_t len = unix_receive(PROBER_CHANNEL_FD, data, sizeof(data), fds, ARRAY_LEN(fds), MSG_DONTWAIT);
    if (len == -EAGAIN || len == -EINTR)
        return 0;
    if (len == -EMFILE)
        return err_errno(err, EMFILE, "receive a connection");
    if (len < 0)
        return err_errno(err, (int)-len, "read from the agent");
    if (len == 0) {
        loop_stop(s->loop);
        return 0;
    }

    for (size_t i = 0; i < ARRAY_LEN(fds) && fds[i] >= 0; i++)
        buf_add(&s->fds, &fds[i], sizeof(fds[i]));
    buf_add(&s->in, data, (size_t)len);
    return prober_server_take_commands(s, err);
}

static void prober_server_on_ready(struct loop_fd *f, int events)
{
    struct prober_server *s = container_of(f, struct prober_server, source);

    (void)events;
    if (prober_server_receive(s, s->err) < 0)
        loop_stop(s->loop);
}

/* The process exits next, so nothing is freed. */
int prober_serve(struct err *err)
{
    struct prober_server s = { .in = BUF_TEXT, .fds = BUF_TEXT, .out = BUF_TEXT, .err = err };

    if (loop_new(&s.loop, err) < 0)
        return err->code;
    loop_fd_init(&s.source, s.loop, "channel", prober_server_on_ready);
    loop_defer_init(&s.flush, s.loop, "channel", prober_server_on_flush);
    stall_meter_init(&s.stalls, s.loop);

    const int r = loop_fd_start(&s.source, PROBER_CHANNEL_FD, LOOP_READ);
    if (r < 0)
        return err_errno(err, -r, "watch the channel");
    loop_run(s.loop);
    return err->code;
}
