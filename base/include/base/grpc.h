/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc.h - the outcomes of gRPC, and calls to servers, on unix sockets or TCP.
 *
 * A call is one request in flight, embedded in its owner and found again with container_of(), with the same rules as an
 * http_call: on_done comes exactly once for each started call, later, and never after grpc_ask_cancel(). Any callback
 * may start and cancel any call, and free its owner after cancelling or in on_done.
 *
 * Every call makes a connection of its own, so a server that hangs or starts anew harms nothing but its own calls.
 */
#pragma once

#include <stdint.h>

#include "base/protobuf.h"

struct err;
struct http_pool;
struct loop;

enum grpc_code {
    GRPC_OK = 0,
    GRPC_CANCELLED = 1,
    GRPC_UNKNOWN = 2,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_ALREADY_EXISTS = 6,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_ABORTED = 10,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
    GRPC_DATA_LOSS = 15,
    GRPC_UNAUTHENTICATED = 16,
};

struct grpc_status {
    enum grpc_code code;
    const char *message; /* the server's, or why there is no answer; never NULL */
    int error;           /* 0: the server has answered; else why it has not: -ETIMEDOUT, -ECONNREFUSED, -ENOENT … */
};
/* "rpc error: code = Unavailable desc = …", as Go's programs print it, and tools look for it. Caller owns. Pure */
char *grpc_status_text(const struct grpc_status *s);

/* One request. All of it is borrowed during grpc_ask_start() only. */
struct grpc_request {
    const char *socket;    /* path; NULL: TCP to the authority */
    const char *authority; /* "10.0.0.1:50051"; NULL: "localhost" */
    const char *method;    /* "/csi.v1.Node/NodeGetInfo" */
    const struct protobuf_type *type, *response_type;
    const void *message;
    int64_t timeout_ms; /* from start to done, and the server is told; 0: none, as streams need it */
};

struct grpc_ask;
/* Each message of a stream, borrowed. */
typedef void (*grpc_message_fn)(struct grpc_ask *a, const void *message);
/* response: of a unary call with GRPC_OK, else NULL. Borrowed, as status is. */
typedef void (*grpc_done_fn)(struct grpc_ask *a, const struct grpc_status *status, const void *response);

struct grpc_ask {
    grpc_message_fn on_message; /* NULL: a unary call */
    grpc_done_fn on_done;
    void *impl; /* private; NULL: not in flight */
};
void grpc_ask_init(struct grpc_ask *a, grpc_message_fn on_message, grpc_done_fn on_done);
/* pool: of grpc_pool_new(). -EINVAL: authority is none, and nothing will come; on a socket there is no such error. */
int grpc_ask_start(struct grpc_ask *a, struct http_pool *pool, const struct grpc_request *request, struct err *err);
void grpc_ask_cancel(struct grpc_ask *a); /* also when not in flight; afterwards the owner may be freed */

struct grpc_rpc { /* a method, as its clients see it */
    const char *method;
    const struct protobuf_type *request, *response; /* request NULL: it is empty, and so the message is not used. */
    int64_t timeout_ms;
    grpc_message_fn on_message; /* of a stream */
};

/* Initialises and starts a call to a unix socket, which cannot fail. */
static inline void grpc_ask_socket(struct grpc_ask *a, struct http_pool *pool, const char *socket,
                                   const struct grpc_rpc *rpc, const void *message, grpc_done_fn on_done)
{
    const struct protobuf_type *type = rpc->request ? rpc->request : &protobuf_nothing_message;
    const struct grpc_request request = { socket, NULL, rpc->method, type, rpc->response, message, rpc->timeout_ms };

    grpc_ask_init(a, rpc->on_message, on_done);
    (void)grpc_ask_start(a, pool, &request, NULL);
}

/* To be freed with http_pool_free(), after its calls were cancelled. name: static, for logs. */
struct http_pool *grpc_pool_new(struct loop *loop, const char *name);
