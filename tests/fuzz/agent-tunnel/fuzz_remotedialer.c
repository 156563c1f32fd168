/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_remotedialer.c - reads the input as an upgrade response, as one message, as a tunnel's WebSocket frames, and as
 * lines that are the steps of a running tunnel. A message means the same however it is split, and its header survives a
 * round trip. No message leads to a connection to anything but the kubelet API.
 */
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/websocket.h"
#include "fuzz.h"
#include "input.h"
#include "multiplexer.h"
#include "remotedialer.h"

enum { TARGET_PORT = 10250, PEERS_MAX = 4, STEPS_MAX = 64, FLOODS_MAX = 2, FLOOD_BYTES = 600 << 10 };

static void fuzz_upgrade_response(const uint8_t *data, size_t len)
{
    AUTO(buf_done) struct buf response = BUF_TEXT;
    struct err err = ERR_INIT;

    buf_add(&response, data, len);
    const ssize_t used = remotedialer_check_upgrade(&response, "dGhlIHNhbXBsZSBub25jZQ==", &err);
    assert(used <= (ssize_t)len && (used < 0) == (err.code != 0) && !strchr(err.msg, '\n'));
}

static void fuzz_tunnel_message(const uint8_t *data, size_t len)
{
    struct remotedialer_message whole = { 0 }, split = { 0 }, copy = { 0 };
    const ssize_t used = remotedialer_parse(&whole, data, len);
    uint8_t header[REMOTEDIALER_HEADER_BYTES];
    ssize_t sum = 0;

    for (size_t i = 0; i < len && sum >= 0; i++) {
        const ssize_t n = remotedialer_parse(&split, data + i, 1);
        sum = n < 0 ? n : sum + n;
    }
    assert(sum == used && split.connection == whole.connection && split.type == whole.type);
    assert(strcmp(split.text, whole.text) == 0);
    (void)remotedialer_parse(&copy, header, remotedialer_put_header(header, whole.connection, REMOTEDIALER_DATA));
    assert(copy.has_header && copy.connection == whole.connection);
}

/* The kubelet API's ends of the connections. Socket pairs take the place of TCP. */
static int peers[PEERS_MAX];
static size_t peers_len;

int __wrap_socket(int domain, int type, int protocol);
int __wrap_socket(int domain, int type, int protocol)
{
    int pair[2];

    (void)domain;
    if (peers_len == PEERS_MAX) {
        errno = EMFILE;
        return -1;
    }
    if (socketpair(AF_UNIX, type, protocol, pair) < 0)
        abort();
    peers[peers_len++] = pair[1];
    return pair[0];
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    const struct sockaddr_in *to = (const void *)address;

    (void)fd;
    assert(len == sizeof(*to) && to->sin_addr.s_addr == htonl(INADDR_LOOPBACK) && to->sin_port == htons(TARGET_PORT));
    return 0;
}

struct tunnel {
    struct loop *loop;
    struct multiplexer *multiplexer;
    struct buf out;
    struct loop_defer wake;
    unsigned floods;
};

static void tunnel_on_wake(struct loop_defer *wake)
{
    struct tunnel *t = container_of(wake, struct tunnel, wake);

    buf_clear(&t->out);
    multiplexer_output_sent(t->multiplexer);
}

static void tunnel_init(struct tunnel *t)
{
    static struct loop *loop;

    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    *t = (struct tunnel){ .loop = loop, .out = BUF_TEXT };
    loop_defer_init(&t->wake, loop, "wake", tunnel_on_wake);
    t->multiplexer =
        multiplexer_new(&(struct multiplexer_opts){ loop, { "127.0.0.1", TARGET_PORT }, &t->out, &t->wake });
}

static void tunnel_done(struct tunnel *t)
{
    multiplexer_free(t->multiplexer);
    loop_defer_stop(&t->wake);
    buf_done(&t->out);
    while (peers_len > 0)
        (void)close(peers[--peers_len]);
    (void)loop_once(t->loop, 0);
}

/* Returns false if the tunnel has ended. The inputs are too small to fill its queues. */
static bool tunnel_receive(struct tunnel *t, const void *data, size_t len)
{
    struct err err = ERR_INIT;
    const ssize_t used = multiplexer_receive(t->multiplexer, data, len, &err);

    assert(used == (ssize_t)len || (used < 0 && *err.msg));
    return used >= 0;
}

static void fuzz_tunnel_frames(const uint8_t *data, size_t len)
{
    struct tunnel t;

    tunnel_init(&t);
    (void)tunnel_receive(&t, data, len);
    multiplexer_tick(t.multiplexer);
    tunnel_done(&t);
}

static bool tunnel_receive_message(struct tunnel *t, struct input message, size_t padding)
{
    AUTO(buf_done) struct buf frame = BUF_TEXT;
    AUTO(free) char *payload = xcalloc(1, message.len + padding + 1);
    AUTO(websocket_free) struct websocket *server = websocket_new(&(struct websocket_events){ 0 }, &frame, false);

    memcpy(payload, message.data, message.len);
    websocket_write(server, payload, message.len + padding);
    return tunnel_receive(t, frame.data, frame.len);
}

static void peers_echo(void)
{
    static char data[FLOOD_BYTES];

    for (size_t i = 0; i < peers_len; i++) {
        const ssize_t n = recv(peers[i], data, sizeof(data), 0);

        if (n > 0)
            (void)send(peers[i], data, (size_t)n, MSG_NOSIGNAL);
    }
}

/* The first byte of a step is its kind. Returns false if the tunnel has ended. */
static bool tunnel_run_step(struct tunnel *t, struct input step)
{
    switch (input_take_byte(&step)) {
    case 'm':
        return tunnel_receive_message(t, step, 0);
    case 'f':
        return t->floods++ >= FLOODS_MAX || tunnel_receive_message(t, step, FLOOD_BYTES);
    case 'e':
        peers_echo();
        break;
    case 'c':
        if (peers_len > 0)
            (void)close(peers[--peers_len]);
        break;
    case 't':
        multiplexer_tick(t->multiplexer);
        break;
    default:
        break;
    }
    (void)loop_once(t->loop, 0);
    return true;
}

static void fuzz_tunnel_steps(const uint8_t *data, size_t len)
{
    struct input steps = { (const char *)data, len };
    struct tunnel t;

    tunnel_init(&t);
    for (int i = 0; i < STEPS_MAX && steps.len > 0; i++)
        if (!tunnel_run_step(&t, input_take(&steps, "\n")))
            break;
    tunnel_done(&t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    log_set_level(LOG_LEVEL_ERROR);
    fuzz_upgrade_response(data, len);
    fuzz_tunnel_message(data, len);
    fuzz_tunnel_frames(data, len);
    fuzz_tunnel_steps(data, len);
    return 0;
}
