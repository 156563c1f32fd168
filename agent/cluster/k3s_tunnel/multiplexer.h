/* SPDX-License-Identifier: Apache-2.0 */
/* multiplexer.h - carries connections to one local port over the bytes of one remotedialer WebSocket. */
#pragma once

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/host_port.h"
#include "base/loop.h"

enum {
    MULTIPLEXER_TICK_MS = 5000,
    LIMIT_TUNNEL_CONNECTIONS = 512,
    /* For all connections. It exceeds what TCP has in flight after a Pause, so one slow reader blocks no other. */
    LIMIT_TUNNEL_QUEUED_BYTES = 16 << 20,
    LIMIT_TUNNEL_OUTPUT_BYTES = 1 << 20,
};

struct multiplexer_opts {
    struct loop *loop;
    struct host_port target; /* an IP address */
    struct buf *out;         /* It gets the bytes for the server. */
    struct loop_defer *wake; /* It is started when there may be new output, or capacity for input. */
};

struct multiplexer *multiplexer_new(const struct multiplexer_opts *opts);
struct multiplexer *multiplexer_free(struct multiplexer *m); /* NULL */

/* Returns how many bytes were used, which is less than len while the queues are full. An error ends the tunnel. */
ssize_t multiplexer_receive(struct multiplexer *m, const void *data, size_t len, struct err *err);
void multiplexer_output_sent(struct multiplexer *m); /* Call it after consuming output. */
void multiplexer_tick(struct multiplexer *m);        /* Call it every MULTIPLEXER_TICK_MS. */
