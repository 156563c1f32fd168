/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_server.h - gRPC on unix sockets: unary calls, served on the loop.
 *
 * The owner gives a table of methods. Each call comes once, with its request decoded, and is answered exactly once, at
 * once or later: grpc_answer() or grpc_fail(). A call belongs to the owner until then, also when its client has gone or
 * its deadline has passed: the answer is dropped then, and grpc_call_on_cancel() tells when there is no hurry left.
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
    /* request: borrowed until the answer */
    void (*serve)(void *user, struct grpc_call *c, const void *request);
};

struct grpc_server_opts {
    const struct grpc_method *methods; /* static */
    size_t methods_len;
    const char *others; /* why a method that is not among them is not served; static. NULL: it is not known */
    void *user;         /* for serve() and on_idle() */
    /* The last connection has ended. NULL: nobody wants to know. */
    void (*on_idle)(void *user);
};

/* fd: a listening socket, taken also on failure; < 0: one is made at path, for root alone (0600), and one that was left
 * there is replaced. */
int grpc_server_new(struct loop *loop, const struct grpc_server_opts *opts, int fd, const char *path,
                    struct grpc_server **ret, struct err *err);
/* Ends all connections. Calls that are not answered yet are still to be answered. Not from within serve(). NULL */
struct grpc_server *grpc_server_free(struct grpc_server *s);
DEFINE_CLEANUP(struct grpc_server *, grpc_server_free)
bool grpc_server_is_idle(const struct grpc_server *s); /* nobody is connected */

/* For whatever the answer is made of; it ends with the call. If an allocation from it has failed,
 * grpc_answer() sends RESOURCE_EXHAUSTED instead of the response. */
struct arena *grpc_call_arena(struct grpc_call *c);
/* fn is called at most once, before the answer: nobody waits for it any more. */
void grpc_call_on_cancel(struct grpc_call *c, void (*fn)(void *user), void *user);
void grpc_answer(struct grpc_call *c, const void *response); /* of the method's type; borrowed during the call */
void grpc_fail(struct grpc_call *c, enum grpc_code code, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
