/* SPDX-License-Identifier: Apache-2.0 */
#include "prober_process.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <time.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "prober/prober.h"

#undef clock_gettime /* The CPU time of a child is not a time that a simulator replaces. */

/* A prober that does not respond has failed once it has computed for SPIN_MS. If it gets no CPU, the node may only be
 * overloaded, so that takes HANG_TICKS. Ticks are counted, because a stall of the agent must not count. */
enum { TICK_MS = 250, SPIN_MS = 1000, HANG_TICKS = 40, STDERR_BYTES = 800 };

struct queued_fd {
    struct list node;
    int fd;
    uint64_t offset; /* of its command in the stream */
};

struct prober_process {
    struct prober_process_owner owner;
    struct proc proc;
    int fd, suspect_fd;
    struct loop_fd source;

    struct buf out;
    uint64_t sent_bytes; /* the offset of out in the stream */
    struct list fds;     /* struct queued_fd */
    struct loop_defer flush;

    struct buf in;
    uint64_t invited_reports;

    struct loop_timer watchdog;
    bool is_busy;
    unsigned silent_ticks; /* since a ping, after which no report has come */
    int64_t cpu_at_ping_ms;
};

static void queued_fd_free(struct queued_fd *queued)
{
    (void)close(queued->fd);
    list_remove(&queued->node);
    free(queued);
}

struct prober_process *prober_process_free(struct prober_process *p)
{
    if (!p)
        return NULL;
    loop_timer_stop(&p->watchdog);
    loop_defer_stop(&p->flush);
    loop_fd_stop(&p->source);
    proc_done(&p->proc);
    cleanup_close(&p->fd);
    cleanup_close(&p->suspect_fd);
    list_destroy(&p->fds, struct queued_fd, node, queued_fd_free);
    buf_done(&p->out);
    buf_done(&p->in);
    free(p);
    return NULL;
}

/* ---- failures ---- */

/* This frees p. */
static void prober_process_fail(struct prober_process *p, const char *reason)
{
    uint64_t suspect = 0;

    if (pread(p->suspect_fd, &suspect, sizeof(suspect), 0) != sizeof(suspect))
        suspect = 0;
    p->owner.on_failure(p->owner.user, reason, suspect);
}

static void prober_process_on_exit(struct proc *proc, const struct proc_exit *exit)
{
    struct prober_process *p = container_of(proc, struct prober_process, proc);
    const char *output = buf_str(&proc->error_out);
    AUTO(buf_done) struct buf reason = BUF_TEXT;

    if (exit->signal)
        buf_printf(&reason, "was killed by signal %d", exit->signal);
    else
        buf_printf(&reason, "exited with code %d", exit->code);
    if (*output)
        buf_printf(&reason, ": %s", output);
    prober_process_fail(p, buf_str(&reason));
}

/* The child has closed the channel. Its exit follows, and tells why. */
static void prober_process_await_exit(struct prober_process *p)
{
    loop_fd_stop(&p->source);
    cleanup_close(&p->fd);
    proc_kill(&p->proc, SIGKILL);
}

/* ---- commands ---- */

/* Sends the beginning of the output with its descriptors. Returns 0 or -errno. */
static int prober_process_send_part(struct prober_process *p)
{
    int fds[PROBER_FDS_PER_SEND];
    size_t bytes = p->out.len;
    struct queued_fd *queued;
    size_t count = 0;

    list_each(queued, &p->fds, struct queued_fd, node) {
        if (count == PROBER_FDS_PER_SEND) {
            bytes = (size_t)(queued->offset - p->sent_bytes);
            break;
        }
        fds[count++] = queued->fd;
    }

    const ssize_t len = unix_send(p->fd, p->out.data, bytes, fds, count, MSG_DONTWAIT);
    if (len < 0)
        return (int)len;
    for (size_t i = 0; i < count; i++)
        queued_fd_free(list_entry(p->fds.next, struct queued_fd, node));
    buf_consume(&p->out, (size_t)len);
    p->sent_bytes += (uint64_t)len;
    return 0;
}

static void prober_process_on_flush(struct loop_defer *d)
{
    struct prober_process *p = container_of(d, struct prober_process, flush);
    int r = 0;

    if (p->fd < 0)
        return;
    while (r == 0 && p->out.len > 0)
        r = prober_process_send_part(p);
    if (r == 0 || r == -EAGAIN)
        r = loop_fd_start(&p->source, p->fd, r == 0 ? LOOP_READ : LOOP_READ | LOOP_WRITE);

    if (r == -EPIPE || r == -ECONNRESET) {
        prober_process_await_exit(p);
    } else if (r < 0) {
        AUTO(free) char *reason = xasprintf("cannot be reached: %s", strerror(-r));

        p->owner.on_failure(p->owner.user, reason, 0);
    }
}

void prober_process_send(struct prober_process *p, const struct prober_command *command, int fd)
{
    const size_t begin = p->out.len;
    uint32_t len = 0;

    if (fd >= 0) {
        struct queued_fd *queued = NEW(struct queued_fd);

        /* TLS and HTTP/2 write twice in a row, and the prober may not set options. */
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
        queued->fd = fd;
        queued->offset = p->sent_bytes + begin;
        list_push_back(&p->fds, &queued->node);
    }
    buf_add(&p->out, &len, sizeof(len));
    protobuf_encode(&prober_command_message, command, &p->out);
    len = (uint32_t)(p->out.len - begin - sizeof(len));
    memcpy(p->out.data + begin, &len, sizeof(len));

    prober_process_invite(p);
    loop_defer_start(&p->flush);
}

void prober_process_invite(struct prober_process *p)
{
    p->invited_reports++;
}

/* ---- reports ---- */

/* Handles the complete reports of the input. Returns false if one breaks the protocol. */
static bool prober_process_take_reports(struct prober_process *p)
{
    struct prober_report report;
    size_t used = 0;

    while (p->in.len - used >= sizeof(report)) {
        memcpy(&report, p->in.data + used, sizeof(report));
        if (report.text_len > PROBER_TEXT_BYTES || p->invited_reports == 0)
            return false;
        if (report.text_len > p->in.len - used - sizeof(report))
            break;

        AUTO(free) char *text = xstrndup(p->in.data + used + sizeof(report), report.text_len);
        used += sizeof(report) + report.text_len;
        p->invited_reports--;
        p->silent_ticks = 0;
        if (report.type == PROBER_PONG)
            continue;
        if (!p->owner.on_report(p->owner.user, &report, text))
            return false;
    }
    buf_consume(&p->in, used);
    return true;
}

static void prober_process_on_ready(struct loop_fd *f, int events)
{
    struct prober_process *p = container_of(f, struct prober_process, source);
    char data[PROBER_READ_BYTES];

    if (events & LOOP_WRITE)
        loop_defer_start(&p->flush);
    if (!(events & LOOP_READ))
        return;

    const ssize_t len = recv(p->fd, data, sizeof(data), MSG_DONTWAIT);
    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (len <= 0) {
        prober_process_await_exit(p);
        return;
    }
    buf_add(&p->in, data, (size_t)len);
    if (!prober_process_take_reports(p))
        prober_process_fail(p, "has sent an invalid report");
}

/* ---- the watchdog ---- */

static int64_t prober_process_cpu_ms(const struct prober_process *p)
{
    struct timespec used;
    clockid_t clock;

    if (clock_getcpuclockid(p->proc.pid, &clock) != 0)
        return 0;
    if (clock_gettime(clock, &used) < 0)
        return 0;
    return (int64_t)used.tv_sec * 1000 + used.tv_nsec / NS_PER_MS;
}

static void prober_process_on_tick(struct loop_timer *t)
{
    struct prober_process *p = container_of(t, struct prober_process, watchdog);

    if (p->silent_ticks == 0 && !p->is_busy)
        return;
    if (p->silent_ticks == 0) {
        p->cpu_at_ping_ms = prober_process_cpu_ms(p);
        prober_process_send(p, &(struct prober_command){ .type = PROBER_PING }, -1);
    } else if (prober_process_cpu_ms(p) - p->cpu_at_ping_ms >= SPIN_MS) {
        prober_process_fail(p, "computes without responding");
        return;
    } else if (p->silent_ticks >= HANG_TICKS) {
        prober_process_fail(p, "does not respond");
        return;
    }
    p->silent_ticks++;
    loop_timer_start(t, TICK_MS);
}

/* A ping that is still without a response keeps the watchdog running, because its check may have been cancelled. */
void prober_process_set_busy(struct prober_process *p, bool is_busy)
{
    p->is_busy = is_busy;
    if (is_busy && !loop_timer_running(&p->watchdog))
        loop_timer_start(&p->watchdog, TICK_MS);
    if (!is_busy && p->silent_ticks == 0)
        loop_timer_stop(&p->watchdog);
}

/* ---- start ---- */

static int prober_process_spawn(struct prober_process *p, const char *program, struct err *err)
{
    int pair[2];

    p->suspect_fd = memfd_create("suspect", MFD_CLOEXEC);
    if (p->suspect_fd < 0)
        return err_errno(err, errno, "memfd_create");
    if (ftruncate(p->suspect_fd, sizeof(uint64_t)) < 0)
        return err_errno(err, errno, "ftruncate");
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_errno(err, errno, "socketpair");
    p->fd = pair[0];

    AUTO(close) int child_fd = pair[1];
    const struct proc_fd fds[] = { { child_fd, PROBER_CHANNEL_FD }, { p->suspect_fd, PROBER_SUSPECT_FD } };
    const struct proc_spec spec = {
        .path = program,
        .argv = (const char *const[]){ PROBER_NAME, NULL },
        .fds = fds,
        .fds_len = ARRAY_LEN(fds),
        .new_session = true, /* The signals of a terminal are for the agent. */
        .death_signal = SIGKILL,
    };
    const struct proc_opts opts = { .capture_error = true, .capture_max_bytes = STDERR_BYTES };
    if (proc_start(&p->proc, &spec, &opts, err) < 0)
        return err->code;

    const int r = loop_fd_start(&p->source, p->fd, LOOP_READ);
    return r < 0 ? err_errno(err, -r, "watch the channel") : 0;
}

int prober_process_start(struct loop *loop, const char *program, const struct prober_process_owner *owner,
                         struct prober_process **ret, struct err *err)
{
    struct prober_process *p = NEW(struct prober_process);

    *p = (struct prober_process){ .owner = *owner, .fd = -1, .suspect_fd = -1, .out = BUF_TEXT, .in = BUF_TEXT };
    list_init(&p->fds);
    proc_init(&p->proc, loop, PROBER_NAME, prober_process_on_exit);
    loop_fd_init(&p->source, loop, "prober", prober_process_on_ready);
    loop_defer_init(&p->flush, loop, "prober", prober_process_on_flush);
    loop_timer_init(&p->watchdog, loop, "prober", prober_process_on_tick);
    if (prober_process_spawn(p, program, err) < 0) {
        prober_process_free(p);
        return err->code;
    }
    *ret = p;
    return 0;
}
