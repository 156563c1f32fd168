/* SPDX-License-Identifier: Apache-2.0 */
#include "base/websocket.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <wslay/wslay.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

struct websocket {
    struct websocket_events events;
    wslay_event_context_ptr ctx;
    struct buf *out;
    const unsigned char *at; /* what is being read */
    size_t left;
    bool control; /* the frame being read is none of a message */
    bool first, last;
    bool client;
};

static ssize_t on_recv(wslay_event_context_ptr ctx, uint8_t *data, size_t len, int flags, void *user)
{
    struct websocket *w = user;

    (void)flags;
    if (!w->left || !w->events.ready(w->events.user)) {
        wslay_event_set_error(ctx, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    len = len < w->left ? len : w->left;
    memcpy(data, w->at, len);
    w->at += len;
    w->left -= len;
    return (ssize_t)len;
}

static ssize_t on_send(wslay_event_context_ptr ctx, const uint8_t *data, size_t len, int flags, void *user)
{
    struct websocket *w = user;

    (void)ctx;
    (void)flags;
    buf_add(w->out, data, len);
    return (ssize_t)len;
}

static int on_mask(wslay_event_context_ptr ctx, uint8_t *key, size_t len, void *user)
{
    (void)ctx;
    (void)user;
    return gnutls_rnd(GNUTLS_RND_NONCE, key, len) < 0 ? -1 : 0;
}

static void on_frame_start(wslay_event_context_ptr ctx, const struct wslay_event_on_frame_recv_start_arg *arg,
                           void *user)
{
    struct websocket *w = user;

    (void)ctx;
    w->control = wslay_is_ctrl_frame(arg->opcode);
    if (w->control)
        return;
    w->first = w->first || arg->opcode != WSLAY_CONTINUATION_FRAME;
    w->last = arg->fin;
}

static void on_frame_part(wslay_event_context_ptr ctx, const struct wslay_event_on_frame_recv_chunk_arg *arg,
                          void *user)
{
    struct websocket *w = user;

    (void)ctx;
    if (w->control || !arg->data_length)
        return;
    w->events.part(w->events.user, arg->data, arg->data_length, w->first, false);
    w->first = false;
}

static void on_frame_end(wslay_event_context_ptr ctx, void *user)
{
    struct websocket *w = user;

    (void)ctx;
    if (w->control || !w->last)
        return;
    w->events.part(w->events.user, "", 0, w->first, true);
    w->first = false;
}

struct websocket *websocket_new(const struct websocket_events *events, struct buf *out, bool client)
{
    static const struct wslay_event_callbacks callbacks = {
        .recv_callback = on_recv,
        .send_callback = on_send,
        .genmask_callback = on_mask,
        .on_frame_recv_start_callback = on_frame_start,
        .on_frame_recv_chunk_callback = on_frame_part,
        .on_frame_recv_end_callback = on_frame_end,
    };
    struct websocket *w = NEW(struct websocket);

    w->events = *events;
    w->out = out;
    w->client = client;
    if ((client ? wslay_event_context_client_init : wslay_event_context_server_init)(&w->ctx, &callbacks, w) != 0)
        abort(); /* memory for a small struct */
    wslay_event_config_set_no_buffering(w->ctx, 1);
    wslay_event_config_set_max_recv_msg_length(w->ctx, UINT64_MAX >> 1); /* in parts: no message is too long */
    return w;
}

struct websocket *websocket_free(struct websocket *w)
{
    if (!w)
        return NULL;
    wslay_event_context_free(w->ctx);
    free(w);
    return NULL;
}

/* The library queues what it is given; out takes it at once. */
static void websocket_flush(struct websocket *w)
{
    (void)wslay_event_send(w->ctx);
}

ssize_t websocket_read(struct websocket *w, const void *data, size_t len, struct err *err)
{
    w->at = data;
    w->left = len;
    int r = wslay_event_recv(w->ctx);
    websocket_flush(w); /* a pong; the answer to a close */
    if (r != 0 || (!wslay_event_get_read_enabled(w->ctx) && !websocket_is_closed(w)))
        return err_set(err, -EINVAL, "invalid WebSocket frame");
    return (ssize_t)(len - w->left);
}

static void websocket_queue(struct websocket *w, uint8_t opcode, const void *data, size_t len)
{
    const struct wslay_event_msg message = { .opcode = opcode, .msg = data, .msg_length = len };

    (void)wslay_event_queue_msg(w->ctx, &message);
    websocket_flush(w);
}

/* wslay masks one byte at a time, which takes as long as encrypting it twice. This writes a client's frame with a
 * 16-bit length. */
static void websocket_write_masked(struct buf *out, const void *data, uint16_t len)
{
    const uint8_t header[] = { 0x80 | WSLAY_BINARY_FRAME, 0x80 | 126, (uint8_t)(len >> 8), (uint8_t)len };
    uint32_t key = 0;
    size_t i = 0;

    (void)gnutls_rnd(GNUTLS_RND_NONCE, &key, sizeof(key));
    buf_add(out, header, sizeof(header));
    buf_add(out, &key, sizeof(key));
    buf_add(out, data, len);
    uint8_t *payload = (uint8_t *)out->data + out->len - len;
    for (uint64_t word, mask = (uint64_t)key << 32 | key; i + sizeof(word) <= len; i += sizeof(word)) {
        memcpy(&word, payload + i, sizeof(word));
        word ^= mask;
        memcpy(payload + i, &word, sizeof(word));
    }
    for (; i < len; i++)
        payload[i] ^= ((const uint8_t *)&key)[i % sizeof(key)];
}

void websocket_write(struct websocket *w, const void *data, size_t len)
{
    if (w->client && len >= 126 && len <= UINT16_MAX && !wslay_event_get_close_sent(w->ctx))
        websocket_write_masked(w->out, data, (uint16_t)len);
    else
        websocket_queue(w, WSLAY_BINARY_FRAME, data, len);
}

void websocket_write_text(struct websocket *w, const char *text, size_t len)
{
    websocket_queue(w, WSLAY_TEXT_FRAME, text, len);
}

void websocket_ping(struct websocket *w)
{
    websocket_queue(w, WSLAY_PING, "", 0);
}

void websocket_close(struct websocket *w)
{
    (void)wslay_event_queue_close(w->ctx, WSLAY_CODE_NORMAL_CLOSURE, NULL, 0);
    websocket_flush(w);
}

bool websocket_is_closed(const struct websocket *w)
{
    return wslay_event_get_close_received(w->ctx);
}

char *websocket_accept(const char *key)
{
    AUTO(free) char *text = xasprintf("%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    unsigned char digest[20];

    if (gnutls_hash_fast(GNUTLS_DIG_SHA1, text, strlen(text), digest) < 0)
        abort(); /* a library without SHA-1 has none of the handshake's means */
    return str_base64_encode(digest, sizeof(digest));
}
