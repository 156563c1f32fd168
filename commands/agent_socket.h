/* SPDX-License-Identifier: Apache-2.0 */
/*
 * agent_socket.h - requests and two-way streams to an agent or a play on this machine, through its socket
 * RUN_DIR/oarsman.sock. All of it blocks.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

struct err;

/* Sends a request's head. patience_s: the longest wait for the answer; 0: no limit. Returns the answer's status;
 * *ret_fd, the caller's, reads what follows its head, also when the answer is a refusal. -ECONNREFUSED, -ENOENT (of all
 * here): no process serves there. */
int agent_socket_ask(const char *path, const char *head, int patience_s, int *ret_fd, struct err *err);
/* Appends the body of the answer. Any status but 200 is an error. */
int agent_socket_get(const char *path, const char *resource, struct buf *ret, struct err *err);
/* Copies the text of a refusal into err. Returns < 0. */
int agent_socket_refused(int fd, int status, struct err *err);

enum { STREAM_CHANNELS = 4, STREAM_TEXT_BYTES = 64 * 1024 };

/* A WebSocket with a channel's number before each message, as kubectl uses it with a cluster. */
struct agent_stream {
    const char *socket;   /* of the agent */
    const char *resource; /* path and query */
    const char *protocol; /* v5.channel.k8s.io */
    int in;               /* what is sent on channel 0; -1: nothing */
    bool tty;             /* sends the size of the terminal at in, and sends it again when it changes */
    struct {
        int fd;           /* gets the data; < 0: text does */
        size_t skip;      /* bytes at the beginning that are no data */
        struct buf *text; /* NULL: the data is dropped */
    } channels[STREAM_CHANNELS];
    int write_error; /* a result: the -errno of a failed write to a channel's fd, which ends the stream */
};

/* Returns when the other side has closed the stream. < 0: it was cut, or never opened. */
int agent_stream_run(struct agent_stream *stream, struct err *err);
