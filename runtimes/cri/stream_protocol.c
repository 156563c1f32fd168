/* SPDX-License-Identifier: Apache-2.0 */
/* Spec: k8s.io/cri-streaming, the protocols v4.channel.k8s.io and portforward.k8s.io. */
#include "stream_protocol.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/str.h"

/* ---- The URL ---- */

/* Servers put the address of their listener into the URL, so no name has to be resolved. */
static bool cri_url_parse_authority(struct cri_stream_url *url)
{
    AUTO(free) char *host = xstrdup(url->authority);
    char *colon = strrchr(host, ':');
    uint64_t port;

    if (!colon || str_to_u64(colon + 1, UINT16_MAX, &port) < 0 || port == 0)
        return false;
    *colon = '\0';
    if (host[0] == '[' && colon[-1] == ']') {
        colon[-1] = '\0';
        url->address.v6 = (struct sockaddr_in6){ .sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port) };
        return inet_pton(AF_INET6, host + 1, &url->address.v6.sin6_addr) == 1;
    }
    url->address.v4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    return inet_pton(AF_INET, str_eq(host, "localhost") ? "127.0.0.1" : host, &url->address.v4.sin_addr) == 1;
}

int cri_stream_url_parse(const char *url, struct cri_stream_url *ret, struct err *err)
{
    struct cri_stream_url parsed = { .path = NULL };

    url = str_or(url, "");
    if (str_has_prefix(url, "https://"))
        return err_set(err, -ENOTSUP,
                       "the runtime's streaming server uses TLS, which is unsupported: turn off enable_tls_streaming "
                       "(containerd) or stream_enable_tls (CRI-O)");
    if (!str_has_prefix(url, "http://"))
        return err_set(err, -EINVAL, "the runtime's streaming URL does not begin with http://");
    if (strlen(url) > CRI_CODEC_HEAD_BYTES)
        return err_set(err, -E2BIG, "the runtime's streaming URL is longer than %d bytes", CRI_CODEC_HEAD_BYTES);
    for (const char *at = url; *at; at++)
        if (*at <= ' ' || *at > '~')
            return err_set(err, -EINVAL, "the runtime's streaming URL has an invalid byte at offset %td", at - url);

    const char *authority = url + strlen("http://");
    const size_t len = strcspn(authority, "/");
    (void)snprintf(parsed.authority, sizeof(parsed.authority), "%.*s", (int)len, authority);
    if (len >= sizeof(parsed.authority))
        return err_set(err, -EINVAL, "the runtime's streaming URL has \"%s\" instead of an IP address and a port",
                       parsed.authority);
    if (!cri_url_parse_authority(&parsed))
        return err_set(err, -EINVAL, "the runtime's streaming URL has \"%s\" instead of an IP address and a port",
                       parsed.authority);
    parsed.path = str_or(authority + len, "/");
    *ret = parsed;
    return 0;
}

/* ---- The handshake ---- */

static uint32_t cri_channel_id(enum cri_channel channel)
{
    return 2 * (uint32_t)channel + 1; /* A client's streams have odd, ascending numbers. */
}

static const char *cri_codec_protocol(const struct cri_codec *c)
{
    return c->kind == CRI_STREAM_PORT_FORWARD ? "portforward.k8s.io" : "v4.channel.k8s.io";
}

int cri_codec_init(struct cri_codec *c, const struct cri_stream_request *request, const struct cri_stream_url *url,
                   struct err *err)
{
    *c = (struct cri_codec){
        .kind = request->kind,
        .channels = { [CRI_CHANNEL_ERROR] = true, [CRI_CHANNEL_STDIN] = true },
        .port = request->port,
        .status = BUF_INIT(CRI_CODEC_STATUS_BYTES),
        .out = BUF_TEXT,
    };
    if (c->kind != CRI_STREAM_PORT_FORWARD) {
        c->channels[CRI_CHANNEL_STDIN] = request->stdin_open;
        c->channels[CRI_CHANNEL_STDOUT] = request->stdout_open;
        c->channels[CRI_CHANNEL_STDERR] = request->stderr_open;
        c->channels[CRI_CHANNEL_RESIZE] = request->tty;
    }
    buf_printf(&c->out,
               "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"
               "X-Stream-Protocol-Version: %s\r\n\r\n",
               url->path, url->authority, cri_codec_protocol(c));
    return spdy_init(&c->spdy, err);
}

void cri_codec_done(struct cri_codec *c)
{
    spdy_done(&c->spdy);
    buf_done(&c->status);
    buf_done(&c->out);
}

/* Data may follow at once, because the server handles the frames of each stream in order. */
static void cri_codec_open_channels(struct cri_codec *c)
{
    static const char *const types[CRI_CHANNEL_NR] = { "error", "stdin", "stdout", "stderr", "resize" };
    AUTO(free) char *port = xasprintf("%u", c->port);

    for (enum cri_channel channel = 0; channel < CRI_CHANNEL_NR; channel++) {
        const char *const command[] = { "streamtype", types[channel], NULL };
        const char *const forward[] = {
            "streamtype", channel == CRI_CHANNEL_ERROR ? "error" : "data", "port", port, "requestid", "0", NULL,
        };
        if (c->channels[channel])
            spdy_write_open(&c->spdy, cri_channel_id(channel), c->kind == CRI_STREAM_PORT_FORWARD ? forward : command,
                            &c->out);
    }
}

static ssize_t cri_codec_read_head(struct cri_codec *c, const char *data, size_t len, struct err *err)
{
    const char *end = memmem(data, len < CRI_CODEC_HEAD_BYTES ? len : CRI_CODEC_HEAD_BYTES, "\r\n\r\n", 4);

    if (!end && len >= CRI_CODEC_HEAD_BYTES)
        return err_set(err, -E2BIG, "the response head is longer than %d bytes", CRI_CODEC_HEAD_BYTES);
    if (!end)
        return 0;

    const size_t head_len = (size_t)(end - data) + 4;
    AUTO(free) char *head = xstrndup(data, head_len);
    AUTO(free) char *header = xasprintf("\r\nX-Stream-Protocol-Version: %s\r\n", cri_codec_protocol(c));
    if (!str_has_prefix(head, "HTTP/1.1 101 "))
        return err_set(err, -EPROTO, "the upgrade to SPDY was refused: %.*s", (int)strcspn(head, "\r\n"), head);
    if (!strcasestr(head, header))
        return err_set(err, -EPROTO, "the response does not confirm the protocol %s", cri_codec_protocol(c));
    c->upgraded = true;
    cri_codec_open_channels(c);
    return (ssize_t)head_len;
}

/* ---- Frames ---- */

static void cri_codec_on_data(struct cri_codec *c, const struct spdy_event *e, struct cri_output *ret)
{
    const enum cri_channel output = c->kind == CRI_STREAM_PORT_FORWARD ? CRI_CHANNEL_STDIN : CRI_CHANNEL_STDOUT;

    if (e->stream == cri_channel_id(CRI_CHANNEL_ERROR)) {
        if (e->len)
            buf_fill(&c->status, e->data, e->len);
        c->finished = e->last;
    } else if (e->stream == cri_channel_id(output)) {
        *ret = (struct cri_output){ CRI_CHANNEL_STDOUT, e->data, e->len };
    } else if (e->stream == cri_channel_id(CRI_CHANNEL_STDERR) && c->channels[CRI_CHANNEL_STDERR]) {
        *ret = (struct cri_output){ CRI_CHANNEL_STDERR, e->data, e->len };
    }
}

ssize_t cri_codec_read(struct cri_codec *c, const char *data, size_t len, struct cri_output *ret, struct err *err)
{
    struct spdy_event e;

    *ret = (struct cri_output){ .channel = CRI_CHANNEL_STDOUT };
    if (c->finished)
        return 0;
    if (!c->upgraded)
        return cri_codec_read_head(c, data, len, err);

    const ssize_t used = spdy_read(&c->spdy, data, len, &e, err);
    if (used <= 0)
        return used;
    switch (e.kind) {
    case SPDY_OPEN:
        strv_free(e.headers);
        return err_set(err, -EPROTO, "the server has opened a stream");
    case SPDY_DATA:
        cri_codec_on_data(c, &e, ret);
        break;
    case SPDY_RESET: /* The server ends a successful session in this way, too. */
        c->finished = e.stream == cri_channel_id(CRI_CHANNEL_ERROR);
        break;
    case SPDY_GOAWAY:
        c->finished = true;
        break;
    case SPDY_PING: /* An odd number is the response to the client's own ping. */
        if (e.stream % 2 == 0 && c->out.len < CRI_CODEC_OUT_BYTES)
            spdy_write_ping(e.stream, &c->out);
        break;
    case SPDY_NOTHING:
        break;
    }
    return used;
}

void cri_codec_write_input(struct cri_codec *c, const void *data, size_t len)
{
    spdy_write_data(cri_channel_id(CRI_CHANNEL_STDIN), data, len, len == 0, &c->out);
}

void cri_codec_write_size(struct cri_codec *c, uint16_t rows, uint16_t columns)
{
    AUTO(free) char *size = xasprintf("{\"Width\":%u,\"Height\":%u}\n", columns, rows);

    spdy_write_data(cri_channel_id(CRI_CHANNEL_RESIZE), size, strlen(size), false, &c->out);
}

void cri_codec_write_ping(struct cri_codec *c)
{
    spdy_write_ping(1, &c->out);
}

/* ---- The result ---- */

#define CAUSE_FIELDS(F)                         \
    F(value, const char *, reason, "reason", 0) \
    F(value, const char *, message, "message", 0)
JSON_STRUCT(cri_stream_cause, CAUSE_FIELDS);
JSON_TYPE(cri_stream_cause, CAUSE_FIELDS);

#define DETAILS_FIELDS(F) F(objects, cri_stream_cause, causes, "causes", 0)
JSON_STRUCT(cri_stream_details, DETAILS_FIELDS);
JSON_TYPE(cri_stream_details, DETAILS_FIELDS);

#define STATUS_FIELDS(F)                          \
    F(value, const char *, status, "status", 0)   \
    F(value, const char *, message, "message", 0) \
    F(embed, cri_stream_details, details, "details", 0)
JSON_STRUCT(cri_stream_status, STATUS_FIELDS);
JSON_TYPE(cri_stream_status, STATUS_FIELDS);

/* The agent adds the same context to an error as the server has, so the server's is removed. */
static int cri_codec_failure(const char *message, struct err *err)
{
    static const char *const contexts[] = {
        "Internal error occurred",
        "error executing command in container",
        "error attaching to container",
        "error forwarding port",
    };

    for (size_t i = 0; i < ARRAY_LEN(contexts); i++) {
        const char *rest = strstr(message, ": ");
        if (rest && str_has_prefix(message, contexts[i]))
            message = rest + 2;
    }
    return err_set(err, -EIO, "%s", str_or(message, "the runtime reported a failure without a message"));
}

int cri_codec_result(const struct cri_codec *c, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new((size_t)4 * CRI_CODEC_STATUS_BYTES);
    struct cri_stream_status status;
    int64_t code;

    if (c->kind == CRI_STREAM_PORT_FORWARD && c->finished)
        return c->status.len ? cri_codec_failure(buf_str(&c->status), err) : 0;
    if (c->kind == CRI_STREAM_PORT_FORWARD || !c->status.len)
        return err_set(err, -ECONNRESET, "the runtime closed the stream without a result");
    if (json_decode(&cri_stream_status_type, buf_str(&c->status), c->status.len, NULL, arena, &status, err) < 0)
        return err_wrap(err, "the runtime's result is invalid");
    if (str_eq(status.status, "Success"))
        return 0;
    for (size_t i = 0; i < status.details.causes.len; i++) {
        const struct cri_stream_cause *cause = &status.details.causes.items[i];
        if (str_eq(cause->reason, "ExitCode") && str_to_i64(str_or(cause->message, ""), 1, 255, &code) == 0)
            return (int)code;
    }
    return cri_codec_failure(str_or(status.message, ""), err);
}
