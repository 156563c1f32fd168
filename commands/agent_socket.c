/* SPDX-License-Identifier: Apache-2.0 */
#include "agent_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <termios.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "base/websocket.h"

enum { ANSWER_S = 5 };

/* Takes no byte behind the head: another protocol may follow. */
static int read_head(int fd, struct err *err)
{
    char head[4096];
    size_t len = 0;
    uint64_t status;

    errno = 0;
    while (len + 1 < sizeof(head) && read(fd, head + len, 1) == 1) {
        head[++len] = '\0';
        if (!str_has_suffix(head, "\r\n\r\n"))
            continue;
        head[strcspn(head, "\r")] = '\0';
        AUTO(strv_free) char **words = strv_split(head, ' '); /* HTTP/1.1 200 OK */
        if (strv_len(words) > 1 && str_has_prefix(words[0], "HTTP/1.") && str_to_u64(words[1], 999, &status) == 0)
            return (int)status;
        break;
    }
    if (errno == EAGAIN)
        return err_set(err, -ETIMEDOUT, "no response");
    return err_set(err, -EIO, "invalid response from the agent");
}

int agent_socket_ask(const char *path, const char *head, int patience_s, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM, NULL);
    const struct timeval patience = { .tv_sec = patience_s };
    size_t len = strlen(head);

    if (fd < 0)
        return err_errno(err, -fd, "%s", path);
    if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) < 0 ||
        send(fd, head, len, MSG_NOSIGNAL) != (ssize_t)len)
        return err_errno(err, errno, "%s", path);
    int status = read_head(fd, err);
    if (status < 0)
        return err_wrap(err, "%s", path);
    *ret_fd = TAKE_FD(fd);
    return status;
}

int agent_socket_refused(int fd, int status, struct err *err)
{
    char text[1024];
    ssize_t n = recv(fd, text, sizeof(text) - 1, 0);

    text[n > 0 ? n : 0] = '\0';
    text[strcspn(text, "\r\n")] = '\0';
    return err_set(err, -EIO, "%s", *text ? text : status == 404 ? "not found" : "refused");
}

int agent_socket_get(const char *path, const char *resource, struct buf *ret, struct err *err)
{
    AUTO(close) int fd = -1;
    AUTO(free) char *head = xasprintf("GET %s HTTP/1.0\r\n\r\n", resource);
    int status = agent_socket_ask(path, head, ANSWER_S, &fd, err);

    if (status != 200)
        return status < 0 ? status : agent_socket_refused(fd, status, err);
    for (;;) {
        char *room = buf_reserve(ret, 64 * KIB);
        ssize_t n = room ? read(fd, room, 64 * KIB) : -1;
        if (!room)
            return err_set(err, -E2BIG, "the response is too large");
        if (n <= 0)
            return n < 0 ? err_errno(err, errno, "read") : 0;
        buf_commit(ret, (size_t)n);
    }
}

/* ---- streams ---- */

enum { CHANNEL_INPUT = 0, CHANNEL_SIZE = 4, CHANNEL_ENDED = 255, PIECE_BYTES = 16 * 1024 };

struct running_stream {
    struct agent_stream *stream;
    int fd;
    struct websocket *socket;
    struct buf out;
    int channel; /* of the message being read; -1: its number comes next */
};

static volatile sig_atomic_t resized = 1;

static void stream_on_resize(int signum)
{
    (void)signum;
    resized = 1;
}

static void stream_on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct running_stream *r = user;
    const char *at = data;

    (void)last;
    if (first)
        r->channel = -1;
    if (r->channel < 0 && len) {
        r->channel = (unsigned char)*at++;
        len--;
    }
    if (!len || r->channel < 0 || r->channel >= STREAM_CHANNELS)
        return;
    size_t *skip = &r->stream->channels[r->channel].skip, skipped = len < *skip ? len : *skip;
    struct buf *text = r->stream->channels[r->channel].text;
    int fd = r->stream->channels[r->channel].fd;
    *skip -= skipped;
    if (fd >= 0 && !r->stream->write_error)
        r->stream->write_error = file_write_all(fd, at + skipped, len - skipped, NULL);
    else if (text)
        buf_fill(text, at + skipped, len - skipped);
}

static bool stream_on_ready(void *user)
{
    (void)user;
    return true;
}

static void stream_send(struct running_stream *r, unsigned char channel, const void *data, size_t len)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;

    buf_putc(&message, (char)channel);
    buf_add(&message, data, len);
    websocket_write(r->socket, buf_str(&message), message.len);
}

static void send_size(struct running_stream *r)
{
    struct winsize size;

    resized = 0;
    if (ioctl(r->stream->in, TIOCGWINSZ, &size) < 0)
        return;
    AUTO(free) char *text = xasprintf("{\"Width\":%u,\"Height\":%u}", size.ws_col, size.ws_row);
    stream_send(r, CHANNEL_SIZE, text, strlen(text));
}

/* false: the input has ended. */
static bool send_input(struct running_stream *r)
{
    char data[PIECE_BYTES];
    ssize_t n = read(r->stream->in, data, sizeof(data));
    const unsigned char ended = CHANNEL_INPUT;

    if (n > 0)
        stream_send(r, CHANNEL_INPUT, data, (size_t)n);
    else if (n == 0)
        stream_send(r, CHANNEL_ENDED, &ended, 1);
    return n > 0 || (n < 0 && errno == EINTR);
}

/* Never blocks while it sends: the other side may want to be read first. */
static int exchange(struct running_stream *r, struct err *err)
{
    char data[PIECE_BYTES];
    bool in = r->stream->in >= 0;

    while (!websocket_is_closed(r->socket) && !r->stream->write_error) {
        if (r->stream->tty && resized)
            send_size(r);
        struct pollfd fds[2] = {
            { .fd = r->fd, .events = (short)(POLLIN | (r->out.len ? POLLOUT : 0)) },
            { .fd = in && !r->out.len ? r->stream->in : -1, .events = POLLIN },
        };
        if (poll(fds, 2, -1) < 0)
            continue;
        if (fds[1].revents)
            in = send_input(r);
        ssize_t n = fds[0].revents & ~POLLOUT ? read(r->fd, data, sizeof(data)) : 1;
        ssize_t sent = n > 0 && r->out.len ? send(r->fd, buf_str(&r->out), r->out.len, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;
        if (n <= 0 || (sent < 0 && errno != EAGAIN && errno != EINTR))
            return err_set(err, -ECONNRESET, "the connection was closed unexpectedly");
        if (sent > 0)
            buf_consume(&r->out, (size_t)sent);
        if (fds[0].revents & ~POLLOUT && websocket_read(r->socket, data, (size_t)n, err) < 0)
            return err->code;
    }
    return 0;
}

static int open_agent_stream(struct running_stream *r, struct err *err)
{
    AUTO(buf_done) struct buf head = BUF_INIT(LIMIT_HTTPD_LONG_HEAD_BYTES / 2);
    unsigned char bytes[16];

    (void)gnutls_rnd(GNUTLS_RND_NONCE, bytes, sizeof(bytes));
    AUTO(free) char *key = str_base64_encode(bytes, sizeof(bytes));
    buf_printf(
        &head,
        "GET %s HTTP/1.1\r\nHost: node\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
        r->stream->resource, key, r->stream->protocol);
    if (buf_too_large(&head))
        return err_set(err, -E2BIG, "the command is too long");
    int status = agent_socket_ask(r->stream->socket, buf_str(&head), 0, &r->fd, err);
    return status == 101 ? 0 : status < 0 ? status : agent_socket_refused(r->fd, status, err);
}

int agent_stream_run(struct agent_stream *stream, struct err *err)
{
    struct running_stream running = { .stream = stream, .fd = -1 };
    const struct websocket_events events = { .part = stream_on_part, .ready = stream_on_ready, .user = &running };
    struct termios before, raw;
    int r = open_agent_stream(&running, err);
    bool is_raw = r == 0 && stream->tty && tcgetattr(stream->in, &before) == 0;

    buf_init(&running.out, 8 * PIECE_BYTES);
    running.socket = websocket_new(&events, &running.out, true);
    if (is_raw) {
        raw = before;
        cfmakeraw(&raw);
        (void)tcsetattr(stream->in, TCSANOW, &raw);
        (void)signal(SIGWINCH, stream_on_resize);
    }
    if (r == 0)
        r = exchange(&running, err);
    if (is_raw)
        (void)tcsetattr(stream->in, TCSANOW, &before);
    cleanup_close(&running.fd);
    websocket_free(running.socket);
    buf_done(&running.out);
    return r;
}
