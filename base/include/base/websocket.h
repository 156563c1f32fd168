/* SPDX-License-Identifier: Apache-2.0 */
/*
 * websocket.h - WebSocket (RFC 6455) over bytes: messages come in parts, so that none is ever held whole. Pure;
 * libwslay handles the frames.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/buf.h"

struct err;
struct websocket;

enum { WEBSOCKET_PART_BYTES = 4096 };
struct websocket_events {
    /* A part of a message, of WEBSOCKET_PART_BYTES at most; len may be 0. first, last: the message begins, ends with
     * it. */
    void (*part)(void *user, const void *data, size_t len, bool first, bool last);
    /* Whether WEBSOCKET_PART_BYTES can be taken now, in one part or in many. */
    bool (*ready)(void *user);
    void *user;
};

/* out: what is to be sent is appended to it; borrowed until websocket_free(). client: frames are masked. */
struct websocket *websocket_new(const struct websocket_events *events, struct buf *out, bool client);
struct websocket *websocket_free(struct websocket *w); /* NULL */
DEFINE_CLEANUP(struct websocket *, websocket_free)

/* Returns how many bytes were used: all, unless ready() has returned false. < 0: the other side breaks the protocol.
 * To be called again, also without data, once ready() returns true. */
ssize_t websocket_read(struct websocket *w, const void *data, size_t len, struct err *err);
void websocket_write(struct websocket *w, const void *data, size_t len); /* one binary message */
void websocket_write_text(struct websocket *w, const char *text, size_t len);
void websocket_ping(struct websocket *w);
void websocket_close(struct websocket *w);           /* after everything written: a normal end */
bool websocket_is_closed(const struct websocket *w); /* the other side has closed */

/* The answer to a client's Sec-WebSocket-Key. Caller owns. */
char *websocket_accept(const char *key);
