/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel.c - connects to the server, moves bytes between it and the multiplexer, and starts again after any failure. */
#include "k3s_tunnel/tunnel.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <netinet/tcp.h>

#include "base/clock.h"
#include "base/http_stream.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/backoff.h"
#include "k8s/client.h"
#include "k8s/failover.h"
#include "multiplexer.h"
#include "remotedialer.h"

static const char mod[] = "tunnel";

enum {
    DIAL_TIMEOUT_MS = 2500, /* A new attempt finds a rebooted server sooner than the kernel's next SYN. */
    UPGRADE_TICKS = 2,
    SILENT_TICKS = 12,         /* The server waits as long for our pings. */
    UNACKNOWLEDGED_MS = 30000, /* Sessions survive a short outage. With more, a rebooted server is noticed late. */
    READS_PER_TURN = 8,
};

struct tunnel {
    struct tunnel_opts opts;
    char *url, *error;
    struct backoff backoff;
    struct loop_timer retry, tick;
    /* of one attempt */
    struct http_stream *stream;
    int fd;
    struct loop_fd source;
    struct loop_defer wake;
    struct buf in, out;
    char *key;
    struct multiplexer *multiplexer; /* NULL before the upgrade */
    unsigned silent_ticks;
};

static void tunnel_disconnect(struct tunnel *t)
{
    loop_timer_stop(&t->tick);
    loop_fd_stop(&t->source);
    loop_defer_stop(&t->wake);
    t->multiplexer = multiplexer_free(t->multiplexer);
    t->stream = http_stream_free(t->stream);
    buf_done(&t->in);
    buf_done(&t->out);
    free(TAKE_PTR(t->key));
    free(TAKE_PTR(t->error));
    t->silent_ticks = 0;
}

static void tunnel_fail(struct tunnel *t, const char *reason)
{
    if (t->multiplexer || log_is_news(clock_boot_ms(), "tunnel %s", t->url))
        log_warn(mod, "the tunnel is down, retrying", "url=%s error=" LOG_Q, t->url, LOG_QUOTE(reason));
    tunnel_disconnect(t);
    t->error = xstrdup(reason);
    loop_timer_start(&t->retry, backoff_next_ms(&t->backoff, backoff_chance(t->url)));
    t->opts.changed(t->opts.user);
}

static int tunnel_finish_upgrade(struct tunnel *t, struct err *err)
{
    const ssize_t head_len = remotedialer_check_upgrade(&t->in, t->key, err);

    if (head_len <= 0)
        return (int)head_len;
    buf_consume(&t->in, (size_t)head_len);
    t->multiplexer = multiplexer_new(
        &(struct multiplexer_opts){ .loop = t->wake.loop, .target = t->opts.target, .out = &t->out, .wake = &t->wake });
    free(TAKE_PTR(t->error));
    log_info(mod, "the tunnel is connected", "url=%s", t->url);
    t->opts.changed(t->opts.user);
    return 0;
}

static int tunnel_process_input(struct tunnel *t, struct err *err)
{
    if (!t->multiplexer) {
        if (tunnel_finish_upgrade(t, err) < 0)
            return err->code;
    }
    const ssize_t used = t->multiplexer ? multiplexer_receive(t->multiplexer, t->in.data, t->in.len, err) : 0;
    if (used <= 0)
        return (int)used;
    buf_consume(&t->in, (size_t)used);
    t->silent_ticks = 0;
    return 0;
}

static bool tunnel_wants_input(const struct tunnel *t)
{
    return !t->multiplexer || t->in.len == 0;
}

static int tunnel_receive(struct tunnel *t, struct err *err)
{
    for (unsigned i = 0; i < READS_PER_TURN && tunnel_wants_input(t); i++) {
        char record[HTTP_STREAM_RECORD_BYTES];
        const ssize_t n = http_stream_read(t->stream, record, sizeof(record));

        if (n < 0)
            return n == -EAGAIN ? 0 : err_set(err, (int)n, "the connection was lost");
        buf_add(&t->in, record, (size_t)n);
        if (tunnel_process_input(t, err) < 0)
            return err->code;
    }
    return 0;
}

static int tunnel_send(struct tunnel *t, struct err *err)
{
    const bool corked = t->out.len > HTTP_STREAM_RECORD_BYTES; /* Each record would be a packet of its own. */
    size_t sent = 0;

    if (corked)
        (void)setsockopt(t->fd, IPPROTO_TCP, TCP_CORK, &(int){ 1 }, sizeof(int));
    while (sent < t->out.len) {
        const ssize_t n = http_stream_write(t->stream, t->out.data + sent, t->out.len - sent);

        if (n == -EAGAIN)
            break;
        if (n < 0)
            return err_set(err, (int)n, "the connection was lost");
        sent += (size_t)n;
    }
    if (corked)
        (void)setsockopt(t->fd, IPPROTO_TCP, TCP_CORK, &(int){ 0 }, sizeof(int));
    if (sent)
        buf_consume(&t->out, sent);
    if (sent && t->multiplexer)
        multiplexer_output_sent(t->multiplexer);
    return 0;
}

static void tunnel_on_ready(struct loop_fd *f, int events)
{
    struct tunnel *t = container_of(f, struct tunnel, source);
    struct err err = ERR_INIT;

    int r = tunnel_process_input(t, &err);
    if (r >= 0 && (events & LOOP_READ || http_stream_may_have_input(t->stream)))
        r = tunnel_receive(t, &err);
    if (r >= 0)
        r = tunnel_send(t, &err);
    if (r < 0) {
        tunnel_fail(t, err.msg);
        return;
    }
    if (tunnel_wants_input(t) && http_stream_may_have_input(t->stream))
        loop_defer_start(&t->wake);
    int wanted = 0;
    if (tunnel_wants_input(t))
        wanted |= LOOP_READ;
    if (t->out.len)
        wanted |= LOOP_WRITE;
    r = loop_fd_start(f, t->fd, wanted);
    if (r < 0)
        tunnel_fail(t, strerror(-r));
}

static void tunnel_on_wake(struct loop_defer *d)
{
    tunnel_on_ready(&container_of(d, struct tunnel, wake)->source, 0);
}

static void tunnel_on_tick(struct loop_timer *timer)
{
    struct tunnel *t = container_of(timer, struct tunnel, tick);

    t->silent_ticks++;
    if (t->silent_ticks >= (t->multiplexer ? SILENT_TICKS : UPGRADE_TICKS)) {
        tunnel_fail(t, "the server does not respond");
        return;
    }
    if (t->multiplexer) {
        backoff_reset(&t->backoff);
        multiplexer_tick(t->multiplexer);
    }
    loop_timer_start(timer, MULTIPLEXER_TICK_MS);
}

static void tunnel_on_open(void *user, int fd, const struct err *err)
{
    struct tunnel *t = user;
    uint8_t nonce[16] = { 0 };

    if (err) {
        tunnel_fail(t, err->msg);
        return;
    }
    (void)gnutls_rnd(GNUTLS_RND_NONCE, nonce, sizeof(nonce)); /* It is no secret. */
    t->key = str_base64_encode(nonce, sizeof(nonce));
    t->fd = fd;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){ UNACKNOWLEDGED_MS }, sizeof(int));
    buf_printf(&t->out,
               "GET %s HTTP/1.1\r\nHost: %s:%u\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
               "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n\r\n",
               t->opts.path, t->opts.server.host, t->opts.server.port, t->key);
    loop_timer_start(&t->tick, MULTIPLEXER_TICK_MS);
    loop_defer_start(&t->wake);
}

static void tunnel_on_retry(struct loop_timer *timer)
{
    struct tunnel *t = container_of(timer, struct tunnel, retry);
    const struct k8s_access *access = k8s_client_access(t->opts.client);

    if (!access) {
        tunnel_fail(t, "the node has no client certificate yet");
        return;
    }
    const struct http_stream_opts opts = {
        .url = t->url,
        .proxy = access->proxy,
        .tls = access->tls,
        .dial_timeout_ms = host_port_ip(&t->opts.server).len ? DIAL_TIMEOUT_MS : 0, /* A lookup can take longer. */
        .on_open = tunnel_on_open,
        .user = t,
    };
    t->stream = http_stream_new(timer->loop, &opts);
}

struct tunnel *tunnel_new(const struct tunnel_opts *opts)
{
    struct loop *loop = k8s_client_loop(opts->client);
    struct tunnel *t = NEW(struct tunnel);

    *t = (struct tunnel){
        .opts = *opts,
        .url = host_port_url(&opts->server, opts->path),
        .backoff = { .first_ms = 500, .max_ms = 1500, .jitter_percent = 50 },
        .in = BUF_TEXT,
        .out = BUF_TEXT,
    };
    loop_timer_init(&t->retry, loop, mod, tunnel_on_retry);
    loop_timer_init(&t->tick, loop, mod, tunnel_on_tick);
    loop_fd_init(&t->source, loop, mod, tunnel_on_ready);
    loop_defer_init(&t->wake, loop, mod, tunnel_on_wake);
    loop_timer_start(&t->retry, 0);
    return t;
}

struct tunnel *tunnel_free(struct tunnel *t)
{
    if (!t)
        return NULL;
    tunnel_disconnect(t);
    loop_timer_stop(&t->retry);
    free(t->url);
    free(t);
    return NULL;
}

bool tunnel_is_connected(const struct tunnel *t)
{
    return t->multiplexer != NULL;
}

const char *tunnel_error(const struct tunnel *t)
{
    return t->error;
}
