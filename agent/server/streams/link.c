/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.c
 *
 *                                ┌──▶ spdy ──┐                       ┌─▶ spdy ─┬──────────────┐
 *   socket ─▶ raw ───────────────┘    ▲      ├─▶ channels ─▶ owner ──┤         ▼              ├─▶ out ─▶ socket
 *              └─▶ websocket ─▶ inner ┘      │                       └─▶ (number, message) ─▶ websocket
 *                     └─▶ (number, message) ─┘
 *
 * Nothing is parsed while a channel is full, nor while the client takes no answers; and the socket is not read before
 * the bytes of before are parsed. So no buffer can reach its bound, and what comes waits at the client.
 */
#include "link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/spdy.h"
#include "base/str.h"
#include "base/websocket.h"

static const char mod[] = "streams";

enum {
    READ_BYTES = 16 * 1024,
    FRAME_BYTES = SPDY_HEADER_BYTES + LIMIT_STREAM_FRAME_BYTES, /* of SPDY: more is never waited for */
    CHANNEL_CLOSE = 255,        /* a message to this channel names one that the client ends */
    ANSWERS_BYTES = 64 * 1024,  /* what control frames may add to what the owner writes */
    CHANNELS_WITH_BUFFERS = 64, /* With more channels, an empty input buffer is freed. */
    FAREWELL_BYTES = LIMIT_STREAM_CHANNELS * 2 * ERR_MSG_MAX, /* what each channel may say at its end */
};

/* Where a message of a WebSocket is being read. */
enum message_place { AT_NUMBER, AT_ENDED_NUMBER, IN_DATA };

struct link {
    struct loop *loop;
    const struct link_events *events;
    void *user;
    enum stream_transport transport;
    int fd;
    struct loop_fd source;
    struct loop_timer silence;
    struct loop_defer soon;
    int64_t active_ms, silence_ms; /* when the last byte moved (boot time); how long none may */
    struct buf raw, out;
    struct map channels;               /* by the decimal id */
    size_t input_bytes, full_channels; /* of the channels' input buffers */
    struct spdy spdy;
    struct websocket *websocket; /* NULL: SPDY alone */
    struct buf inner;            /* SPDY out of WebSocket messages */
    struct buf outgoing;         /* one message that is being put together */
    struct buf text;             /* in base64: characters that are not decoded yet */
    bool garbled;                /* it was none */
    enum message_place place;
    struct link_channel *receiving; /* of the message being read. NULL: it is dropped */
    bool awaited;                   /* link_room() has returned 0: the owner waits for writable() */
    bool eof, over;                 /* the client has closed; there is nothing more to do */
    bool finished;
    unsigned busy; /* callbacks under way: it is freed after the last */
    bool freed;
};

/* ---- channels ---- */

struct channel_key {
    char text[12];
};

static struct channel_key link_channel_key(uint32_t id)
{
    struct channel_key key;

    (void)snprintf(key.text, sizeof(key.text), "%u", id);
    return key;
}

struct link_channel *link_add_channel(struct link *l, uint32_t id)
{
    struct link_channel *c = NEW(struct link_channel);

    c->id = id;
    buf_init(&c->in, LINK_CHANNEL_BYTES + SPDY_PART_BYTES);
    (void)map_put(&l->channels, link_channel_key(id).text, c);
    return c;
}

/* Follows each change of c->in, whose length was old_len. */
static void link_count_input(struct link *l, const struct link_channel *c, size_t old_len)
{
    l->input_bytes = l->input_bytes + c->in.len - old_len;
    l->full_channels = l->full_channels + (c->in.len >= LINK_CHANNEL_BYTES) - (old_len >= LINK_CHANNEL_BYTES);
}

static void link_channel_consume(struct link *l, struct link_channel *c, size_t len)
{
    const size_t old_len = c->in.len;

    buf_consume(&c->in, len);
    link_count_input(l, c, old_len);
    if (!c->in.len && map_len(&l->channels) > CHANNELS_WITH_BUFFERS)
        buf_done(&c->in);
}

static void link_channel_free(struct link *l, struct link_channel *c)
{
    if (l->receiving == c)
        l->receiving = NULL;
    link_channel_consume(l, c, c->in.len);
    (void)map_remove(&l->channels, link_channel_key(c->id).text);
    strv_free(c->headers);
    buf_done(&c->in);
    free(c);
}

static struct link_channel *link_channel_of(struct link *l, uint32_t id)
{
    return map_get(&l->channels, link_channel_key(id).text);
}

/* c: NULL: dropped, as data for a channel that is gone. There is room: can_receive(). */
static void link_channel_receive(struct link *l, struct link_channel *c, const void *data, size_t len, bool last)
{
    if (!c || c->in_ended || (!len && !last))
        return;
    const size_t old_len = c->in.len;
    if (buf_receive(&c->in, data, len) < 0)
        l->over = true; /* out of memory */
    link_count_input(l, c, old_len);
    c->in_ended = last;
    l->events->readable(l->user, c);
}

static bool can_receive(const struct link *l)
{
    return !l->freed && !l->over && l->out.len < LINK_OUT_BYTES + ANSWERS_BYTES / 2 && !l->full_channels &&
           l->input_bytes < LIMIT_STREAM_INPUT_BYTES;
}

/* The client has closed, and all its data is parsed. Returns whether a channel still holds data for its owner. */
static bool link_end_input(struct link *l)
{
    struct link_channel *c;

    map_each(c, &l->channels)
        if (!l->freed)
            link_channel_receive(l, c, "", 0, true);
    return l->input_bytes > 0;
}

/* ---- SPDY ---- */

static struct buf *spdy_out(struct link *l)
{
    return l->websocket ? &l->outgoing : &l->out;
}

/* Sends what was written to spdy_out(). */
static void spdy_send(struct link *l)
{
    if (!l->websocket || !l->outgoing.len)
        return;
    websocket_write(l->websocket, buf_str(&l->outgoing), l->outgoing.len);
    buf_clear(&l->outgoing);
}

static void link_on_event(struct link *l, struct spdy_event *e)
{
    struct link_channel *c = e->kind == SPDY_OPEN ? link_add_channel(l, e->stream) : link_channel_of(l, e->stream);

    switch (e->kind) {
    case SPDY_OPEN:
        c->headers = TAKE_PTR(e->headers);
        c->in_ended = e->last;
        if (!l->finished && map_len(&l->channels) <= LIMIT_STREAM_CHANNELS && l->events->open(l->user, c)) {
            spdy_write_reply(&l->spdy, e->stream, spdy_out(l));
        } else {
            spdy_write_reset(e->stream, SPDY_REFUSED_STREAM, spdy_out(l));
            link_channel_free(l, c);
        }
        spdy_send(l);
        break;
    case SPDY_RESET:
        if (c) {
            c->out_ended = true;
            link_channel_consume(l, c, c->in.len);
        }
        link_channel_receive(l, c, "", 0, true);
        break;
    case SPDY_DATA:
        link_channel_receive(l, c, e->data, e->len, e->last);
        break;
    case SPDY_PING:
        spdy_write_ping(e->stream, spdy_out(l));
        spdy_send(l);
        break;
    case SPDY_GOAWAY:
        l->eof = true;
        break;
    case SPDY_NOTHING:
        break;
    }
}

static int read_spdy(struct link *l, struct buf *from, struct err *err)
{
    size_t used = 0;

    while (can_receive(l)) {
        struct spdy_event e;
        ssize_t n = spdy_read(&l->spdy, buf_str(from) + used, from->len - used, &e, err);
        if (n < 0)
            return (int)n;
        if (n == 0)
            break;
        used += (size_t)n;
        link_on_event(l, &e);
    }
    buf_consume(from, used);
    return 0;
}

/* ---- WebSocket ---- */

/* The bytes in front of a message's data. */
static void link_on_number(struct link *l, unsigned char number)
{
    if (l->place == AT_ENDED_NUMBER) {
        link_channel_receive(l, link_channel_of(l, number), "", 0, true);
        l->receiving = NULL;
        l->place = IN_DATA;
    } else if (l->transport == STREAM_WEBSOCKET && number == CHANNEL_CLOSE) {
        l->place = AT_ENDED_NUMBER;
    } else {
        l->receiving = link_channel_of(l, l->transport == STREAM_WEBSOCKET_BASE64 ? number - (unsigned)'0' : number);
        l->place = IN_DATA;
    }
}

/* Four characters are three bytes. The last ones wait for the message's end, because they alone may be padded. */
static void link_on_text(struct link *l, const char *text, size_t len, bool last)
{
    AUTO(free) unsigned char *plain = NULL;
    size_t plain_len = 0;

    for (size_t at = 0; at < len; at++)
        if (text[at] != '\r' && text[at] != '\n') /* as Go reads it */
            buf_putc(&l->text, text[at]);
    size_t whole = last || !l->text.len ? l->text.len : (l->text.len - 1) / 4 * 4;
    l->garbled = l->garbled || (!last && memchr(buf_str(&l->text), '=', whole)) ||
                 str_base64_decode(buf_str(&l->text), whole, &plain, &plain_len) < 0;
    buf_consume(&l->text, whole);
    if (!l->garbled)
        link_channel_receive(l, l->receiving, plain, plain_len, false);
}

static void link_on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct link *l = user;
    const char *at = data;

    if (l->transport == STREAM_SPDY_IN_WEBSOCKET) {
        buf_add(&l->inner, data, len);
        return;
    }
    if (first)
        l->place = AT_NUMBER;
    for (; len && l->place != IN_DATA && !l->freed; len--)
        link_on_number(l, (unsigned char)*at++);
    if (l->freed)
        return;
    if (l->transport == STREAM_WEBSOCKET_BASE64)
        link_on_text(l, at, len, last);
    else
        link_channel_receive(l, l->receiving, at, len, false);
}

static bool link_on_ready(void *user)
{
    const struct link *l = user;

    return can_receive(l) && l->inner.len < FRAME_BYTES;
}

static int read_websocket(struct link *l, struct err *err)
{
    size_t before;

    do {
        before = l->raw.len + l->inner.len;
        ssize_t n = websocket_read(l->websocket, buf_str(&l->raw), l->raw.len, err);
        if (n < 0)
            return (int)n;
        buf_consume(&l->raw, (size_t)n);
        if (l->garbled)
            return err_set(err, -EINVAL, "the message is not valid base64");
        if (l->transport == STREAM_SPDY_IN_WEBSOCKET && read_spdy(l, &l->inner, err) < 0)
            return err->code;
    } while (can_receive(l) && l->raw.len + l->inner.len != before);
    l->eof = l->eof || websocket_is_closed(l->websocket);
    return 0;
}

/* ---- the socket ---- */

/* The client has closed, or is about to: there is time for the remaining data, but not for ever. */
static void link_expect_end(struct link *l)
{
    l->silence_ms = LIMIT_STREAM_FAREWELL_S * 1000;
    loop_timer_start(&l->silence, l->silence_ms);
}

static void link_read(struct link *l)
{
    struct err err = ERR_INIT;
    bool was_eof = l->eof;

    if (!l->eof && can_receive(l) && l->raw.len <= FRAME_BYTES) { /* else that goes first */
        char *room = buf_reserve(&l->raw, READ_BYTES);
        ssize_t n = room ? recv(l->fd, room, READ_BYTES, MSG_DONTWAIT) : 0;
        if (n > 0)
            buf_commit(&l->raw, (size_t)n);
        else if (n == 0 || (errno != EAGAIN && errno != EINTR))
            l->eof = true;
    }
    if ((l->websocket ? read_websocket(l, &err) : read_spdy(l, &l->raw, &err)) < 0) {
        log_info(mod, "a client violated the streaming protocol", "error=" LOG_Q, LOG_QUOTE(err.msg));
        l->over = true;
    }
    if (l->eof && !was_eof)
        link_expect_end(l);
    if (l->eof && can_receive(l)) /* else there is more to parse */
        l->over = !link_end_input(l);
}

static void link_destroy(struct link *l)
{
    struct link_channel *c;

    loop_fd_stop(&l->source);
    loop_timer_stop(&l->silence);
    loop_defer_stop(&l->soon);
    (void)close(l->fd);
    map_each(c, &l->channels)
        link_channel_free(l, c);
    map_done(&l->channels);
    websocket_free(l->websocket);
    spdy_done(&l->spdy);
    buf_done(&l->raw);
    buf_done(&l->out);
    buf_done(&l->inner);
    buf_done(&l->outgoing);
    buf_done(&l->text);
    free(l);
}

struct link *link_free(struct link *l)
{
    if (!l)
        return NULL;
    l->freed = true;
    if (!l->busy)
        link_destroy(l);
    return NULL;
}

static void link_notify(struct link *l)
{
    if (l->over) {
        loop_fd_stop(&l->source);
        loop_timer_stop(&l->silence);
        loop_defer_stop(&l->soon);
        l->events->gone(l->user);
        return;
    }
    if (l->awaited && l->out.len < LINK_OUT_BYTES / 2) {
        l->awaited = false;
        l->events->writable(l->user);
    }
    if (!l->freed)
        (void)loop_fd_start(&l->source, l->fd,
                            (!l->eof && can_receive(l) ? LOOP_READ : 0) | (l->out.len ? LOOP_WRITE : 0));
}

static void link_advance(struct link *l)
{
    l->busy++;
    l->active_ms = clock_boot_ms();
    /* Writing first: a client that has read may send again. */
    ssize_t n = l->out.len ? send(l->fd, buf_str(&l->out), l->out.len, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;
    if (n > 0)
        buf_consume(&l->out, (size_t)n);
    l->over = l->over || buf_too_large(&l->out) || (n < 0 && errno != EAGAIN && errno != EINTR);
    link_read(l);
    if (!l->freed)
        link_notify(l);
    if (--l->busy == 0 && l->freed)
        link_destroy(l);
}

static void link_on_socket(struct loop_fd *f, int events)
{
    (void)events;
    link_advance(container_of(f, struct link, source));
}

static void link_on_soon(struct loop_defer *d)
{
    link_advance(container_of(d, struct link, soon));
}

/* After a change that no descriptor reports. */
static void link_touch(struct link *l)
{
    if (!l->over && !l->freed)
        loop_defer_start(&l->soon);
}

static void link_on_silence(struct loop_timer *t)
{
    struct link *l = container_of(t, struct link, silence);
    int64_t silent_ms = clock_boot_ms() - l->active_ms;

    if (silent_ms < l->silence_ms) {
        loop_timer_start(&l->silence, l->silence_ms - silent_ms);
        return;
    }
    l->over = true;
    l->busy++;
    link_notify(l);
    if (--l->busy == 0 && l->freed)
        link_destroy(l);
}

struct link *link_open(struct loop *loop, const struct stream_connection *c, const struct link_events *owner,
                       void *user)
{
    struct link *l = NEW(struct link);
    const struct websocket_events events = { .part = link_on_part, .ready = link_on_ready, .user = l };

    *l = (struct link){ .loop = loop,
                        .events = owner,
                        .user = user,
                        .transport = c->transport,
                        .fd = c->fd,
                        .silence_ms = c->idle_ms ? c->idle_ms : LIMIT_STREAM_SILENCE_S * 1000 };
    buf_init(&l->raw, FRAME_BYTES + READ_BYTES);
    buf_init(&l->inner, FRAME_BYTES + WEBSOCKET_PART_BYTES);
    buf_init(&l->out, LINK_OUT_BYTES + ANSWERS_BYTES + FAREWELL_BYTES);
    buf_init(&l->outgoing, LINK_OUT_BYTES + ANSWERS_BYTES);
    buf_init(&l->text, WEBSOCKET_PART_BYTES + 4);
    loop_fd_init(&l->source, loop, "stream", link_on_socket);
    loop_timer_init(&l->silence, loop, "stream", link_on_silence);
    loop_defer_init(&l->soon, loop, "stream", link_on_soon);
    if (c->transport != STREAM_SPDY)
        l->websocket = websocket_new(&events, &l->out, false);
    if (c->transport == STREAM_SPDY || c->transport == STREAM_SPDY_IN_WEBSOCKET)
        l->over = spdy_init(&l->spdy, NULL) < 0;
    loop_timer_start(&l->silence, l->silence_ms);
    loop_defer_start(&l->soon);
    return l;
}

/* ---- the owner ---- */

void link_take(struct link *l, struct link_channel *c, size_t len)
{
    link_channel_consume(l, c, len);
    link_touch(l);
}

size_t link_room(struct link *l)
{
    size_t room = l->over || l->finished || l->out.len >= LINK_OUT_BYTES ? 0 : LINK_OUT_BYTES - l->out.len;

    l->awaited = l->awaited || !room;
    return room;
}

void link_write(struct link *l, struct link_channel *c, const void *data, size_t len)
{
    if (c->out_ended || l->over)
        return;
    if (c->headers) {
        spdy_write_data(c->id, data, len, false, spdy_out(l));
        spdy_send(l);
    } else {
        AUTO(free) char *text = l->transport == STREAM_WEBSOCKET_BASE64 ? str_base64_encode(data, len) : NULL;

        buf_putc(&l->outgoing, (char)(text ? '0' + c->id : c->id));
        buf_add(&l->outgoing, text ? text : data, text ? strlen(text) : len);
        if (text)
            websocket_write_text(l->websocket, buf_str(&l->outgoing), l->outgoing.len);
        else
            websocket_write(l->websocket, buf_str(&l->outgoing), l->outgoing.len);
        buf_clear(&l->outgoing);
    }
    link_touch(l);
}

void link_end(struct link *l, struct link_channel *c)
{
    if (c->out_ended || l->over)
        return;
    c->out_ended = true;
    if (!c->headers)
        return;
    spdy_write_data(c->id, "", 0, true, spdy_out(l));
    spdy_send(l);
    link_touch(l);
}

void link_drop(struct link *l, struct link_channel *c)
{
    if (!c->headers) {
        c->in_ended = c->out_ended = true;
        link_channel_consume(l, c, c->in.len);
    } else {
        if (!c->in_ended || !c->out_ended)
            spdy_write_reset(c->id, SPDY_CANCEL, spdy_out(l));
        spdy_send(l);
        link_channel_free(l, c);
    }
    link_touch(l);
}

void link_finish(struct link *l)
{
    if (l->over || l->finished)
        return;
    l->finished = true;
    link_expect_end(l);
    if (l->transport != STREAM_SPDY)
        websocket_close(l->websocket);
    link_touch(l);
}

void link_flush(struct link *l)
{
    ssize_t n = l->out.len ? send(l->fd, buf_str(&l->out), l->out.len, MSG_NOSIGNAL | MSG_DONTWAIT) : 0;

    if (n > 0)
        buf_consume(&l->out, (size_t)n);
}
