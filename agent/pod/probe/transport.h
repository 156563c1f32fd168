/* SPDX-License-Identifier: Apache-2.0 */
/* transport.h - sends one request on a connection of its own, with or without TLS, and reads the response. */
#pragma once

#include "base/loop.h"
#include "response.h"

#define TRANSPORT_NOT_TLS (-EPROTONOSUPPORT) /* the error code if an HTTPS request got a plain HTTP response */

struct transport;
/* The response has grown, or err is set. The callback must free the transport after an error or a complete response,
 * and may do so earlier. It is never called from within transport_start(). */
typedef void (*transport_fn)(void *user, const struct probe_response *response, const struct err *err);

/* request is borrowed until transport_free(). There is no time limit. */
struct transport *transport_start(struct loop *loop, const struct probe_request *request, int port, int ttl,
                                  transport_fn fn, void *user);
struct transport *transport_free(struct transport *t);
