/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc.h - gRPC status codes, and a client for unix sockets.
 *
 * A call is one request in flight. Its owner embeds it and uses container_of(). The rules are those of an http_call:
 * on_done runs asynchronously, exactly once for each started call, and never after grpc_client_cancel(). Any
 * callback may start or cancel any call. It may free its owner after cancelling, or in on_done.
 *
 * Every call opens its own connection, so a server that hangs or restarts affects only the calls to it.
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
    const char *message; /* This is the server's message or the local error. It is never NULL. */
    int error;           /* It is 0 if the server responded, or else an error such as -ETIMEDOUT or -ENOENT. */
};
/* Formats "rpc error: code = Unavailable desc = …" like grpc-go, because tools match on it. The caller frees it. */
char *grpc_status_text(const struct grpc_status *s);

/* All members are borrowed only during grpc_client_start(). */
struct grpc_request {
    const char *socket; /* its path */
    const char *method; /* "/csi.v1.Node/NodeGetInfo" */
    const struct protobuf_type *type, *response_type;
    const void *message;
    int64_t timeout_ms; /* It covers the whole call and is sent to the server. Streams use 0 for no timeout. */
};

struct grpc_client_call;
/* Receives each message of a stream. The message is borrowed. */
typedef void (*grpc_message_fn)(struct grpc_client_call *a, const void *message);
/* response is NULL unless a unary call ends with GRPC_OK. Both status and response are borrowed. */
typedef void (*grpc_done_fn)(struct grpc_client_call *a, const struct grpc_status *status, const void *response);

struct grpc_client_call {
    grpc_message_fn on_message; /* It is NULL for a unary call. */
    grpc_done_fn on_done;
    struct arena *arena; /* It holds the response during on_done, which may keep it with arena_ref(). */
    void *impl;          /* It is private, and NULL unless the call is in flight. */
};
void grpc_client_init(struct grpc_client_call *a, grpc_message_fn on_message, grpc_done_fn on_done);
/* pool comes from grpc_pool_new(). After an error, no callback runs. */
int grpc_client_start(struct grpc_client_call *a, struct http_pool *pool, const struct grpc_request *request,
                      struct err *err);
/* The call need not be in flight. Its owner may be freed afterwards. */
void grpc_client_cancel(struct grpc_client_call *a);

struct grpc_rpc { /* It describes a method for clients. */
    const char *method;
    const struct protobuf_type *request, *response; /* A NULL request type sends an empty message. */
    int64_t timeout_ms;
    grpc_message_fn on_message; /* It is set for a streaming method. */
};

/* Initialises and starts a call to a unix socket, which cannot fail. */
static inline void grpc_client_start_unix(struct grpc_client_call *a, struct http_pool *pool, const char *socket,
                                          const struct grpc_rpc *rpc, const void *message, grpc_done_fn on_done)
{
    const struct protobuf_type *type = rpc->request ? rpc->request : &protobuf_nothing_message;
    const struct grpc_request request = { socket, rpc->method, type, rpc->response, message, rpc->timeout_ms };

    grpc_client_init(a, rpc->on_message, on_done);
    (void)grpc_client_start(a, pool, &request, NULL);
}

/* Free the pool with http_pool_free() after cancelling its calls. name is a static string for logs. */
struct http_pool *grpc_pool_new(struct loop *loop, const char *name);
