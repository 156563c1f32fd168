/* SPDX-License-Identifier: Apache-2.0 */
/* transport.h - sends one request on a connection, with or without TLS, and reads the response. For the prober. */
#pragma once

#include "base/loop.h"
#include "response.h"

#define TRANSPORT_NOT_TLS (-EPROTONOSUPPORT) /* the error code if an HTTPS request got a plain HTTP response */

struct transport;
/* The response has grown, or err is set. The callback must free the transport after an error or a complete response,
 * and may do so earlier. It is never called from within transport_start(). */
typedef void (*transport_fn)(void *user, const struct probe_response *response, const struct err *err);

/* Takes the connected socket fd. request is borrowed until transport_free(). There is no time limit. */
int transport_start(struct loop *loop, const struct probe_request *request, int fd, transport_fn fn, void *user,
                    struct transport **ret, struct err *err);
struct transport *transport_free(struct transport *t);
