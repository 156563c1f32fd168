/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_private.h - internal declarations of the gRPC server.
 *
 *   socket ◀─▶ connection (libnghttp2) ◀─▶ call ◀─▶ owner
 *
 * The connection holds a call until its stream closes, and the owner holds it until it responds. The call is freed
 * when both have released it.
 */
#pragma once

#include <nghttp2/nghttp2.h>

#include "base/buf.h"
#include "base/grpc_server.h"
#include "base/list.h"
#include "base/loop.h"

struct grpc_server {
    struct loop *loop;
    struct grpc_server_opts opts;
    int fd;
    char *path; /* It is NULL if the caller passed the socket. */
    struct loop_fd source;
    struct loop_timer pause; /* It delays accept() after an error such as EMFILE. */
    struct list connections; /* They are ordered by their latest call, oldest first. */
    size_t connections_len;
};
void grpc_server_watch(struct grpc_server *s); /* Polls for new connections while the server can accept one. */

/* ---- grpc_connection.c ---- */

struct grpc_connection {
    struct grpc_server *server;
    struct list node;
    int fd;
    struct loop_fd source;
    struct loop_defer flush; /* It sends queued responses. */
    struct loop_timer stall; /* It runs while pending output makes no progress. */
    nghttp2_session *session;
    struct buf out;    /* This output of the session has not been sent yet. */
    struct list calls; /* There is one call per stream. */
    size_t held_bytes; /* This is the total size of the incomplete requests. */
};
void grpc_connection_start(struct grpc_server *s, int fd); /* Takes ownership of fd. */
void grpc_connection_end(struct grpc_connection *c);

/* ---- grpc_call.c ---- */

struct grpc_call {
    struct grpc_connection *connection; /* It is NULL once the stream has closed. */
    struct list node;
    int32_t stream;
    char *path;
    struct buf body; /* It holds the request, and later the response. */
    size_t sent;     /* This many bytes of the response have been sent. */
    struct arena *arena;
    const struct grpc_method *method;
    int64_t timeout_ms; /* It is 0 if the client set no timeout. */
    struct loop_timer deadline;
    bool owned;          /* The owner holds the call and will respond. */
    bool responded;      /* A response or an error status has been submitted. */
    bool is_streaming;   /* The headers of a streaming response have been submitted. */
    enum grpc_code code; /* for the trailers */
    char *message;       /* likewise, percent-encoded; NULL: none */
    struct loop_defer *drained;
    void (*cancel)(void *user);
    void *cancel_user;
};
struct grpc_call *grpc_call_new(struct grpc_connection *c, int32_t stream);
int grpc_call_header(struct grpc_call *c, const char *name, const char *value); /* An error resets the stream. */
void grpc_call_receive(struct grpc_call *c, const void *data, size_t len);
void grpc_call_complete(struct grpc_call *c); /* Dispatches a request that has arrived completely. */
void grpc_call_close(struct grpc_call *c);    /* Handles the end of the stream. */
