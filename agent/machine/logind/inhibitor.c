/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inhibitor.c - the connection to the system bus, and the calls to logind.
 *
 * The lock is a descriptor, so it outlives the connection, and ends with the agent. No read goes beyond the current
 * message, so that a descriptor arrives together with the message that it belongs to.
 */
#include "logind/inhibitor.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "logind/dbus.h"

#define SYSTEM_BUS     "unix:path=/run/dbus/system_bus_socket"
#define BUS            "org.freedesktop.DBus"
#define BUS_PATH       "/org/freedesktop/DBus"
#define LOGIND         "org.freedesktop.login1"
#define LOGIND_PATH    "/org/freedesktop/login1"
#define LOGIND_MANAGER LOGIND ".Manager"
/* The last drop-in wins, and that of unattended-upgrades sets 30 seconds. */
#define LOGIND_DROP_IN "/run/systemd/logind.conf.d/zz-oarsman.conf"

static const char mod[] = "logind";

enum { FIRST_RETRY_MS = 1000, MAX_RETRY_MS = 60000, RELOAD_MS = 2000, US_PER_SECOND = 1000000 };
enum { AUTH_LINES = 2, AUTH_LINE_MAX_BYTES = 512 };

/* The serial of a call is its index, so it also identifies the response. */
enum bus_call { CALL_HELLO = 1, CALL_SUBSCRIBE, CALL_INHIBIT, CALL_GET_LIMIT, CALL_RELOAD, CALL_CHECK_LIMIT, CALL_NR };

#define GET_LIMIT                                                                                           \
    {                                                                                                       \
        LOGIND, LOGIND_PATH, BUS ".Properties", "Get", .strings = { LOGIND_MANAGER, "InhibitDelayMaxUSec" } \
    }
static const struct dbus_call bus_calls[CALL_NR] = {
    [CALL_HELLO] = { BUS, BUS_PATH, BUS, .member = "Hello" },
    [CALL_SUBSCRIBE] = { BUS, BUS_PATH, BUS, "AddMatch",
                         .strings = { "type='signal',sender='" LOGIND "',interface='" LOGIND_MANAGER
                                      "',member='PrepareForShutdown'" } },
    [CALL_INHIBIT] = { LOGIND, LOGIND_PATH, LOGIND_MANAGER, "Inhibit",
                       .strings = { "shutdown", "oarsman", "Pods need time to terminate", "delay" } },
    [CALL_GET_LIMIT] = GET_LIMIT,
    [CALL_RELOAD] = { "org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager",
                      "KillUnit", .strings = { "systemd-logind.service", "main" }, .has_number = true,
                      .number = SIGHUP },
    [CALL_CHECK_LIMIT] = GET_LIMIT,
};

struct inhibitor {
    int64_t delay_s;
    inhibitor_fn fn;
    void *user;
    int lock_fd;
    bool shuts_down;
    bool has_warned; /* since the lock was last taken */

    int bus_fd;
    struct loop_fd readable;
    unsigned auth_lines; /* the number of those that have arrived */
    struct buf input;    /* the current line or message */
    int input_fd;        /* It came with that message. */

    struct backoff backoff;
    struct loop_timer retry, reload;
};

static void replace_descriptor(int *fd, int taken)
{
    if (*fd >= 0)
        (void)close(*fd);
    *fd = taken;
}

static void inhibitor_fail(struct inhibitor *i, const struct err *err)
{
    if (!i->has_warned && !i->shuts_down)
        log_warn(mod, "cannot take an inhibitor lock, retrying; other services may stop while pods terminate",
                 "error=" LOG_Q, LOG_QUOTE(err->msg));
    i->has_warned = true;
    loop_fd_stop(&i->readable);
    loop_timer_stop(&i->reload);
    replace_descriptor(&i->bus_fd, -1);
    replace_descriptor(&i->input_fd, -1);
    buf_done(&i->input);
    i->auth_lines = 0;
    loop_timer_start(&i->retry, backoff_next_ms(&i->backoff, 0));
}

/* ---- sending ---- */

/* All calls together are much smaller than the socket's buffer. */
static int bus_send(const struct inhibitor *i, const struct buf *out, struct err *err)
{
    const ssize_t sent = send(i->bus_fd, out->data, out->len, MSG_NOSIGNAL);

    if (sent < 0)
        return err_errno(err, errno, "write to the system bus");
    if ((size_t)sent < out->len)
        return err_set(err, -EAGAIN, "the system bus does not read its input");
    return 0;
}

static int bus_send_call(const struct inhibitor *i, enum bus_call call, struct err *err)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    dbus_write_call(&out, &bus_calls[call], call);
    return bus_send(i, &out, err);
}

static int bus_send_greeting(const struct inhibitor *i, struct err *err)
{
    AUTO(free) char *uid = xasprintf("%u", (unsigned)geteuid());
    AUTO(buf_done) struct buf out = BUF_TEXT;

    buf_putc(&out, '\0');
    buf_puts(&out, "AUTH EXTERNAL ");
    for (const char *digit = uid; *digit; digit++)
        buf_printf(&out, "%02x", (unsigned)*digit);
    buf_puts(&out, "\r\nNEGOTIATE_UNIX_FD\r\nBEGIN\r\n");
    for (unsigned call = CALL_HELLO; call <= CALL_GET_LIMIT; call++)
        dbus_write_call(&out, &bus_calls[call], call);
    return bus_send(i, &out, err);
}

static int bus_connect(struct inhibitor *i, struct err *err)
{
    static const char prefix[] = "unix:path=";
    const char *address = str_or(getenv("DBUS_SYSTEM_BUS_ADDRESS"), SYSTEM_BUS);

    if (!str_has_prefix(address, prefix))
        return err_set(err, -EINVAL, "DBUS_SYSTEM_BUS_ADDRESS: \"%s\" does not start with %s", address, prefix);
    address += strlen(prefix);
    AUTO(free) char *path = xstrndup(address, strcspn(address, ",;"));

    const int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, err);
    if (fd < 0)
        return fd;
    i->bus_fd = fd;
    const int r = loop_fd_start(&i->readable, i->bus_fd, LOOP_READ);
    if (r < 0)
        return err_errno(err, -r, "watch %s", path);
    return bus_send_greeting(i, err);
}

static void inhibitor_on_retry(struct loop_timer *t)
{
    struct inhibitor *i = container_of(t, struct inhibitor, retry);
    struct err err = ERR_INIT;

    if (bus_connect(i, &err) < 0)
        inhibitor_fail(i, &err);
}

/* ---- logind's limit ---- */

static void warn_of_short_limit(const struct inhibitor *i, const char *cause)
{
    log_warn(mod, "cannot raise InhibitDelayMaxSec of logind; other services may stop while pods terminate",
             "wanted_s=%lld error=" LOG_Q, (long long)i->delay_s, LOG_QUOTE(cause));
}

static int raise_logind_limit(const struct inhibitor *i, struct err *err)
{
    AUTO(free) char *text = xasprintf("[Login]\nInhibitDelayMaxSec=%lld\n", (long long)i->delay_s);
    struct err cause = ERR_INIT;
    int r = path_mkdirs_parent(LOGIND_DROP_IN, 0755, &cause);

    if (r >= 0)
        r = file_write_atomic(AT_FDCWD, LOGIND_DROP_IN, text, strlen(text), 0644, 0, &cause);
    if (r >= 0)
        return bus_send_call(i, CALL_RELOAD, err);
    warn_of_short_limit(i, cause.msg);
    return 0;
}

static void inhibitor_on_reloaded(struct loop_timer *t)
{
    struct inhibitor *i = container_of(t, struct inhibitor, reload);
    struct err err = ERR_INIT;

    if (bus_send_call(i, CALL_CHECK_LIMIT, &err) < 0)
        inhibitor_fail(i, &err);
}

/* ---- messages ---- */

static void inhibitor_set_state(struct inhibitor *i, bool shuts_down)
{
    if (i->shuts_down == shuts_down)
        return;
    i->shuts_down = shuts_down;
    i->fn(i->user, shuts_down);
}

static int handle_bus_signal(struct inhibitor *i, const struct dbus_message *m, struct err *err)
{
    /* Any local user can address a signal to the agent. Only logind's broadcasts match the subscription. */
    if (m->destination)
        return 0;
    if (!str_eq(m->interface, LOGIND_MANAGER) || !str_eq(m->member, "PrepareForShutdown") || !m->has_number)
        return 0;
    inhibitor_set_state(i, m->number != 0);
    return i->shuts_down ? 0 : bus_send_call(i, CALL_INHIBIT, err);
}

static int handle_bus_error(struct inhibitor *i, const struct dbus_message *m, struct err *err)
{
    const char *cause = str_or(m->text, str_or(m->error_name, "unknown error"));

    if (m->reply_serial >= CALL_GET_LIMIT) {
        warn_of_short_limit(i, cause);
        return 0;
    }
    if (str_eq(m->error_name, LOGIND ".OperationInProgress")) { /* The announcement came before this connection. */
        inhibitor_set_state(i, true);
        return 0;
    }
    return err_set(err, -EIO, "%s: %s", bus_calls[m->reply_serial].member, cause);
}

static int handle_bus_response(struct inhibitor *i, const struct dbus_message *m, struct err *err)
{
    const bool limit_is_short = m->has_number && m->number / US_PER_SECOND < (uint64_t)i->delay_s;

    if (m->reply_serial == CALL_INHIBIT) {
        log_info(mod, "holding an inhibitor lock for shutdowns", "delay_s=%lld", (long long)i->delay_s);
        replace_descriptor(&i->lock_fd, TAKE_FD(i->input_fd));
        i->has_warned = false;
        backoff_reset(&i->backoff);
        inhibitor_set_state(i, false); /* logind grants no lock during a shutdown. */
    } else if (m->reply_serial == CALL_GET_LIMIT && limit_is_short) {
        return raise_logind_limit(i, err);
    } else if (m->reply_serial == CALL_RELOAD) {
        loop_timer_start(&i->reload, RELOAD_MS);
    } else if (m->reply_serial == CALL_CHECK_LIMIT && limit_is_short) {
        warn_of_short_limit(i, "logind has not applied " LOGIND_DROP_IN);
    }
    return 0;
}

static int handle_bus_message(struct inhibitor *i, struct err *err)
{
    struct dbus_message m;

    if (dbus_message_parse((const uint8_t *)i->input.data, i->input.len, &m, err) < 0)
        return err->code;
    if (m.type == DBUS_SIGNAL)
        return handle_bus_signal(i, &m, err);
    if (m.reply_serial < CALL_HELLO || m.reply_serial >= CALL_NR)
        return 0;
    if (m.type == DBUS_ERROR)
        return handle_bus_error(i, &m, err);
    return m.type == DBUS_METHOD_RETURN ? handle_bus_response(i, &m, err) : 0;
}

/* ---- receiving ---- */

/* Adds at most len bytes to the input. The kernel closes all descriptors but the first. unix_receive() would fail
 * then, and any user of the bus can send us a signal with several. */
static int bus_receive(struct inhibitor *i, size_t len, struct err *err)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(int))];
    } control = { .bytes = { 0 } };
    struct iovec data = { .iov_base = buf_reserve(&i->input, len), .iov_len = len };
    struct msghdr message = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_LEN(sizeof(int))
    };

    if (!data.iov_base)
        return err_set(err, -ENOMEM, "there is no memory for a D-Bus message");
    const ssize_t received = recvmsg(i->bus_fd, &message, MSG_CMSG_CLOEXEC);
    if (received < 0)
        return errno == EAGAIN || errno == EINTR ? 0 : err_errno(err, errno, "read from the system bus");
    if (received == 0)
        return err_set(err, -ECONNRESET, "the system bus has closed the connection");
    buf_commit(&i->input, (size_t)received);

    const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (header && header->cmsg_type == SCM_RIGHTS && header->cmsg_len == CMSG_LEN(sizeof(int))) {
        int fd;

        memcpy(&fd, CMSG_DATA(header), sizeof(fd));
        replace_descriptor(&i->input_fd, fd);
    }
    return 0;
}

static int bus_receive_auth_line(struct inhibitor *i, struct err *err)
{
    static const char *const expected[AUTH_LINES] = { "OK ", "AGREE_UNIX_FD" };

    if (bus_receive(i, 1, err) < 0)
        return err->code;
    const char *line = buf_str(&i->input);
    if (!str_has_suffix(line, "\r\n") && i->input.len < AUTH_LINE_MAX_BYTES)
        return 0;
    if (!str_has_prefix(line, expected[i->auth_lines]))
        return err_set(err, -EACCES, "the system bus refuses the agent: %.*s", (int)strcspn(line, "\r"), line);
    i->auth_lines++;
    buf_clear(&i->input);
    return 0;
}

/* Returns the size that the input must reach next, or an error. */
static int bus_expected_size(const struct inhibitor *i, struct err *err)
{
    if (i->input.len < DBUS_FIXED_HEADER_BYTES)
        return DBUS_FIXED_HEADER_BYTES;
    return dbus_message_size((const uint8_t *)i->input.data, err);
}

static int bus_receive_message(struct inhibitor *i, struct err *err)
{
    int size = bus_expected_size(i, err);

    if (size < 0)
        return size;
    if (bus_receive(i, (size_t)size - i->input.len, err) < 0)
        return err->code;
    size = bus_expected_size(i, err);
    if (size < 0)
        return size;
    if (i->input.len < (size_t)size)
        return 0;

    const int r = handle_bus_message(i, err);
    buf_done(&i->input);
    replace_descriptor(&i->input_fd, -1);
    return r;
}

static void inhibitor_on_readable(struct loop_fd *f, int events)
{
    struct inhibitor *i = container_of(f, struct inhibitor, readable);
    struct err err = ERR_INIT;
    const int r = i->auth_lines < AUTH_LINES ? bus_receive_auth_line(i, &err) : bus_receive_message(i, &err);

    (void)events;
    if (r < 0)
        inhibitor_fail(i, &err);
}

struct inhibitor *inhibitor_new(struct loop *loop, int64_t delay_s, inhibitor_fn fn, void *user)
{
    struct inhibitor *i = NEW(struct inhibitor);

    *i = (struct inhibitor){ .delay_s = delay_s,
                             .fn = fn,
                             .user = user,
                             .lock_fd = -1,
                             .bus_fd = -1,
                             .input = BUF_INIT(DBUS_MESSAGE_MAX_BYTES),
                             .input_fd = -1,
                             .backoff = { .first_ms = FIRST_RETRY_MS, .max_ms = MAX_RETRY_MS } };
    loop_fd_init(&i->readable, loop, "system bus", inhibitor_on_readable);
    loop_timer_init(&i->retry, loop, "inhibitor lock", inhibitor_on_retry);
    loop_timer_init(&i->reload, loop, "reload of logind", inhibitor_on_reloaded);
    loop_timer_start(&i->retry, 0);
    return i;
}

void inhibitor_release(struct inhibitor *i)
{
    replace_descriptor(&i->lock_fd, -1);
}
