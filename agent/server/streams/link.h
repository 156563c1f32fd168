/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.h - a connection that was switched to another protocol, and the channels that it carries: SPDY/3.1, WebSocket
 * with a channel's number in front of each message, or SPDY inside WebSocket.
 *
 * Buffers are bounded: the client must wait while a channel is full (LINK_CHANNEL_BYTES), and an owner writes no more
 * than there is room for. So a slow reader fills only its own buffers.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/list.h"
#include "streams/streams.h"

struct loop;
struct link;

enum { LINK_CHANNEL_BYTES = 64 * 1024, LINK_OUT_BYTES = 64 * 1024 };

struct link_channel {
    uint32_t id;
    char **headers; /* with SPDY: how the client has opened it */
    struct buf in;  /* received, and not yet taken */
    bool in_ended;  /* the client sends no more */
    bool out_ended; /* nothing more can be written */
    void *user;     /* the owner's */
};

/* On the loop. The owner may call link_free() in each. */
struct link_events {
    /* SPDY: the client opens a channel. false: it is refused, and gone. */
    bool (*open)(void *user, struct link_channel *c);
    void (*readable)(void *user, struct link_channel *c); /* more in c->in, or c->in_ended */
    void (*writable)(void *user);                         /* there is room again */
    void (*gone)(void *user);                             /* the client has ended, or broken the protocol */
};

struct link *link_open(struct loop *loop, const struct stream_connection *connection, const struct link_events *events,
                       void *user);
struct link *link_free(struct link *l); /* closes the connection; what is not sent is lost. NULL */
DEFINE_CLEANUP(struct link *, link_free)

/* WebSocket: channels are there from the beginning. */
struct link_channel *link_add_channel(struct link *l, uint32_t id);

void link_take(struct link *l, struct link_channel *c, size_t len); /* from the front of c->in */
size_t link_room(struct link *l); /* how much may be written now. 0: writable() is called when there is more */
void link_write(struct link *l, struct link_channel *c, const void *data, size_t len);
void link_end(struct link *l, struct link_channel *c); /* nothing more is written */
/* SPDY: over in both directions, and gone. WebSocket knows no such thing: what the client still sends is dropped. */
void link_drop(struct link *l, struct link_channel *c);
/* Everything is written. The client reads what is left, in its own time, and then closes: gone() comes then, or after
 * LIMIT_STREAM_FAREWELL_S. Closing at once could cost it the end of what it has not read yet. */
void link_finish(struct link *l);
void link_flush(struct link *l); /* Sends as much as the socket takes now, before link_free(). */

/* ---- Sessions: one for each upgraded connection, until its client has gone ---- */

struct session {
    struct list node; /* of the streams' */
    void (*free)(struct session *s);
    struct streams *streams;
    char *pod_uid; /* NULL if the session is not counted */
};
void session_register(struct session *s, struct streams *streams, const struct stream_connection *connection);
void session_unregister(struct session *s); /* It may be repeated. */

/* remote_command.c: the size of a client's terminal, {"Width":80,"Height":24}, one message after the other. Pure.
 * Returns how many bytes of data the first one takes; 0: it is not complete. 0 rows: it is not a valid size. */
size_t terminal_size_read(const char *data, size_t len, uint16_t *ret_rows, uint16_t *ret_columns);
