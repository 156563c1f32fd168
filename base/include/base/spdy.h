/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spdy.h - SPDY/3.1, as far as Kubernetes uses it: bytes in, events out; and the frames that a server or a client
 * sends. Only clients open streams. A client reads its server's frames with the same events. Pure.
 *
 * Flow control windows are not kept: the clients in use neither honour nor send them (they rely on the connection's own
 * back-pressure), so a server that waited for a window would wait for ever.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <zlib.h>

#include "base/buf.h"

struct err;

/* Header blocks: names and values, compressed with a dictionary that both sides know. All blocks of a connection are
 * one compressed stream for each direction, so all of them must be read, in order. */
struct spdy_headers {
    z_stream in, out;
    bool ready;
};
int spdy_headers_init(struct spdy_headers *h, struct err *err);
void spdy_headers_done(struct spdy_headers *h); /* also when all zero */
DEFINE_CLEANUP_DONE(struct spdy_headers, spdy_headers_done)

/* *ret: name, value, name, value, …: caller owns. Several values of a name are one each. -EINVAL, -E2BIG: the
 * connection cannot go on. */
int spdy_headers_read(struct spdy_headers *h, const void *block, size_t len, char ***ret, struct err *err);
/* headers: NULL-terminated, as above; appended to out. */
int spdy_headers_write(struct spdy_headers *h, const char *const *headers, struct buf *out);
const char *spdy_header(char *const *headers, const char *name); /* the first; NULL: absent */

enum spdy_event_kind {
    SPDY_NOTHING, /* of interest: go on */
    SPDY_OPEN,    /* the client has made a stream: headers */
    SPDY_DATA,    /* a part of the data of a stream, of SPDY_PART_BYTES at most; a frame may come in many */
    SPDY_RESET,   /* the stream is over in both directions */
    SPDY_PING,    /* to be answered by spdy_write_ping() */
    SPDY_GOAWAY,  /* the client ends */
};
enum { SPDY_HEADER_BYTES = 8, SPDY_PART_BYTES = 16 * 1024 };
struct spdy_event {
    enum spdy_event_kind kind;
    uint32_t stream; /* or the ping's number */
    char **headers;  /* caller owns */
    const char *data;
    size_t len;
    bool last; /* the client sends no more on this stream */
};

struct spdy {
    struct spdy_headers headers;
    uint32_t data_stream, data_left; /* of a data frame that is being read */
    bool data_last, in_data;
    uint32_t last_stream; /* the client's */
};
int spdy_init(struct spdy *s, struct err *err);
void spdy_done(struct spdy *s);

/* Reads one event from the beginning of data and returns how many bytes it has used. 0: more is needed. < 0: the client
 * breaks the protocol: the connection cannot go on. */
ssize_t spdy_read(struct spdy *s, const void *data, size_t len, struct spdy_event *ret, struct err *err);

enum spdy_reset { SPDY_PROTOCOL_ERROR = 1, SPDY_REFUSED_STREAM = 3, SPDY_CANCEL = 5 };
void spdy_write_open(struct spdy *s, uint32_t stream, const char *const *headers, struct buf *out);
void spdy_write_reply(struct spdy *s, uint32_t stream, struct buf *out); /* to SPDY_OPEN */
void spdy_write_data(uint32_t stream, const void *data, size_t len, bool last, struct buf *out);
void spdy_write_reset(uint32_t stream, enum spdy_reset why, struct buf *out);
void spdy_write_ping(uint32_t number, struct buf *out);
