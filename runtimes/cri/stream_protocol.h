/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stream_protocol.h - the bytes that a client exchanges with a CRI runtime's streaming server. Pure.
 *
 * The connection is upgraded to SPDY/3.1, because the servers of containerd and CRI-O offer no WebSocket protocol that
 * can close stdin. Each channel is one SPDY stream. The server sends the result on the error channel, after all output.
 */
#pragma once

#include <netinet/in.h>

#include "base/buf.h"
#include "base/spdy.h"
#include "stream.h"

struct cri_stream_url {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;
    char authority[64]; /* ADDRESS:PORT */
    const char *path;   /* It points into the URL. It contains a secret token, so no message quotes it. */
};
int cri_stream_url_parse(const char *url, struct cri_stream_url *ret, struct err *err);

/* The data stream of a port-forward is CRI_CHANNEL_STDIN in one direction and CRI_CHANNEL_STDOUT in the other. */
enum cri_channel {
    CRI_CHANNEL_ERROR,
    CRI_CHANNEL_STDIN,
    CRI_CHANNEL_STDOUT,
    CRI_CHANNEL_STDERR,
    CRI_CHANNEL_RESIZE,
    CRI_CHANNEL_NR,
};

enum {
    CRI_CODEC_HEAD_BYTES = 8 * 1024,    /* A longer HTTP response head is an error. */
    CRI_CODEC_STATUS_BYTES = 16 * 1024, /* The rest of a longer result is dropped. */
    CRI_CODEC_OUT_BYTES = 64 * 1024,    /* With this much unsent, input waits and pings get no response. */
};

struct cri_codec {
    enum cri_stream_kind kind;
    bool channels[CRI_CHANNEL_NR]; /* the streams that the client opens */
    uint16_t port;
    struct spdy spdy;
    bool upgraded;     /* The server has accepted the request, so frames may be written. */
    bool finished;     /* The server has ended the session. */
    struct buf status; /* the data of the error channel */
    struct buf out;    /* The caller sends these bytes and consumes them. */
};
/* Writes the HTTP request. cri_codec_done() is needed after a failure, too. */
int cri_codec_init(struct cri_codec *c, const struct cri_stream_request *request, const struct cri_stream_url *url,
                   struct err *err);
void cri_codec_done(struct cri_codec *c);

struct cri_output {
    enum cri_channel channel; /* CRI_CHANNEL_STDOUT or CRI_CHANNEL_STDERR */
    const char *data;
    size_t len;
};
/* Returns the number of bytes that it has parsed, or 0 if it needs more. The output points into data or is empty. */
ssize_t cri_codec_read(struct cri_codec *c, const char *data, size_t len, struct cri_output *ret, struct err *err);
/* Returns the exit code or an error. Call it when the session is finished or the connection has closed. */
int cri_codec_result(const struct cri_codec *c, struct err *err);

void cri_codec_write_input(struct cri_codec *c, const void *data, size_t len); /* A length of 0 closes stdin. */
void cri_codec_write_size(struct cri_codec *c, uint16_t rows, uint16_t columns);
void cri_codec_write_ping(struct cri_codec *c);
