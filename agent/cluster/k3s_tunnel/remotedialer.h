/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remotedialer.h - the wire format of github.com/rancher/remotedialer. Pure.
 *
 * Each binary WebSocket message starts with zigzag varints, and the rest is its payload:
 *
 *     message ID (unused) | connection ID | type | deadline (unused; only in Data and Connect)
 */
#pragma once

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

enum remotedialer_type {
    REMOTEDIALER_DATA = 1,
    REMOTEDIALER_CONNECT = 2, /* The payload is "tcp/HOST:PORT". There is no acknowledgement. */
    REMOTEDIALER_ERROR = 3,   /* Closes both directions. The payload "EOF" means a normal end. */
    REMOTEDIALER_PAUSE = 6,
    REMOTEDIALER_RESUME = 7,
};

enum { REMOTEDIALER_HEADER_BYTES = 16 }; /* the most that remotedialer_put_header() writes */

struct remotedialer_message { /* It is zeroed before each message. */
    bool has_header;
    int64_t connection, type;
    char text[64]; /* the start of the payload, except for Data */
    size_t text_len;
    /* the varint that is being read */
    unsigned field, shift;
    uint64_t bits;
};

/* Reads the next part of a message. Returns how many bytes it has used; the rest is the payload of a Data message.
 * -EBADMSG: a varint overflows. */
ssize_t remotedialer_parse(struct remotedialer_message *m, const uint8_t *data, size_t len);
size_t remotedialer_put_header(uint8_t *out, int64_t connection, enum remotedialer_type type);
/* Returns whether a Connect message asks for this TCP port on a loopback address. */
bool remotedialer_asks_for(const struct remotedialer_message *m, uint16_t port);

/* Checks the response to a WebSocket request with this key. Returns the length of its head, 0 if incomplete. */
ssize_t remotedialer_check_upgrade(const struct buf *response, const char *key, struct err *err);
