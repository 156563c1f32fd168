/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_server.h - gRPC on unix sockets: unary and server-streaming calls, served on the loop.
 *
 * The owner provides a table of methods. A handler receives each call once, with the decoded request. It must call
 * grpc_respond() or grpc_fail() exactly once, immediately or later. It owns the call until then, even if the client
 * has disconnected or the deadline has expired. The response is then dropped; see grpc_call_on_cancel().
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/cleanup.h"
#include "base/grpc.h"

struct loop;
struct err;
struct grpc_server;
struct grpc_call;

struct grpc_method {
    const char *path; /* "/runtime.v1.RuntimeService/Version" */
    const struct protobuf_type *request, *response;
    /* request stays valid until the handler responds. */
    void (*serve)(void *user, struct grpc_call *c, const void *request);
};

struct grpc_server_opts {
    const struct grpc_method *methods; /* static */
    size_t methods_len;
    const char *others; /* This static text, or NULL, explains why other methods are not implemented. */
    void *user;         /* It is passed to serve() and on_idle(). */
    /* This optional callback runs when the last connection has closed. */
    void (*on_idle)(void *user);
};

/* Takes ownership of the listening socket fd, even on failure. If fd is negative, it creates a socket at path with
 * mode 0600, replacing a stale one. */
int grpc_server_new(struct loop *loop, const struct grpc_server_opts *opts, int fd, const char *path,
                    struct grpc_server **ret, struct err *err);
/* Closes all connections and returns NULL. Pending calls still need their response. Do not call it from serve(). */
struct grpc_server *grpc_server_free(struct grpc_server *s);
DEFINE_CLEANUP(struct grpc_server *, grpc_server_free)
bool grpc_server_is_idle(const struct grpc_server *s); /* Returns true if no client is connected. */

/* Returns the arena for building the response, which is freed with the call. If an allocation from it has failed,
 * grpc_respond() sends RESOURCE_EXHAUSTED instead of the response. */
struct arena *grpc_call_arena(struct grpc_call *c);
/* fn is called at most once, if the client stops waiting before the handler has responded. It may respond. */
void grpc_call_on_cancel(struct grpc_call *c, void (*fn)(void *user), void *user);
void grpc_respond(struct grpc_call *c, const void *response); /* Borrows a response of the method's type. */
void grpc_fail(struct grpc_call *c, enum grpc_code code, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/* Queues one message of a streaming response, which ends with grpc_fail(). The caller must limit the backlog. */
void grpc_send(struct grpc_call *c, const void *message);
size_t grpc_call_backlog_bytes(const struct grpc_call *c);
/* Starts drained whenever the backlog becomes empty. It is borrowed until the handler ends the call. */
struct loop_defer;
void grpc_call_on_drained(struct grpc_call *c, struct loop_defer *drained);
