/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spdy.h - SPDY/3.1, as far as Kubernetes uses it: bytes in, events out; and the frames that a server or a client
 * sends. Only clients open streams. A client reads its server's frames with the same events. Pure.
 *
 * Flow control windows are ignored: the clients in use neither honour nor send them (they rely on the connection's own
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

/* Header blocks hold names and values, compressed with a preset dictionary. The blocks of each direction form one
 * zlib stream, so all of them must be read, in order. */
struct spdy_headers {
    z_stream in, out;
    bool ready;
};
int spdy_headers_init(struct spdy_headers *h, struct err *err);
void spdy_headers_done(struct spdy_headers *h); /* Accepts a zeroed struct. */
DEFINE_CLEANUP_DONE(struct spdy_headers, spdy_headers_done)

/* Returns alternating names and values in *ret, which the caller frees. A name with several values is repeated. The
 * errors -EINVAL and -E2BIG are fatal for the connection. */
int spdy_headers_read(struct spdy_headers *h, const void *block, size_t len, char ***ret, struct err *err);
/* Appends a header block to out. headers alternates names and values, and ends with NULL. */
int spdy_headers_write(struct spdy_headers *h, const char *const *headers, struct buf *out);
const char *spdy_header(char *const *headers, const char *name); /* Returns the first value, or NULL. */

enum spdy_event_kind {
    SPDY_NOTHING, /* The frame needs no action. */
    SPDY_OPEN,    /* The client has opened a stream, and headers is set. */
    SPDY_DATA,    /* Up to SPDY_PART_BYTES of stream data have arrived. A frame may yield many events. */
    SPDY_RESET,   /* The stream is closed in both directions. */
    SPDY_PING,    /* The caller replies with spdy_write_ping(). */
    SPDY_GOAWAY,  /* The client is closing the connection. */
};
enum { SPDY_HEADER_BYTES = 8, SPDY_PART_BYTES = 16 * 1024 };
struct spdy_event {
    enum spdy_event_kind kind;
    uint32_t stream; /* For SPDY_PING, this is the ping ID. */
    char **headers;  /* caller owns */
    const char *data;
    size_t len;
    bool last; /* the client sends no more on this stream */
};

struct spdy {
    struct spdy_headers headers;
    uint32_t data_stream, data_left; /* They describe the data frame that is being read. */
    bool data_last, in_data;
    uint32_t last_stream; /* This is the last stream that the client opened. */
};
int spdy_init(struct spdy *s, struct err *err);
void spdy_done(struct spdy *s);

/* Reads one event from the start of data. Returns the number of bytes consumed, 0 if more input is needed, or a
 * negative value for a protocol error, which is fatal for the connection. */
ssize_t spdy_read(struct spdy *s, const void *data, size_t len, struct spdy_event *ret, struct err *err);

enum spdy_reset { SPDY_PROTOCOL_ERROR = 1, SPDY_REFUSED_STREAM = 3, SPDY_CANCEL = 5 };
void spdy_write_open(struct spdy *s, uint32_t stream, const char *const *headers, struct buf *out);
void spdy_write_reply(struct spdy *s, uint32_t stream, struct buf *out); /* Replies to SPDY_OPEN. */
void spdy_write_data(uint32_t stream, const void *data, size_t len, bool last, struct buf *out);
void spdy_write_reset(uint32_t stream, enum spdy_reset why, struct buf *out);
void spdy_write_ping(uint32_t number, struct buf *out);
