/* SPDX-License-Identifier: Apache-2.0 */
/* dial.h - opens a TCP connection to an address or a name. Errors have the messages of Go's net package. */
#pragma once

#include <netinet/in.h>

#include "base/err.h"
#include "base/loop.h"

enum { DIAL_ADDRESSES = 16 }; /* The further addresses of a name are not tried. */

union dial_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct dial;
/* Called once, never from within dial_start(). It owns the non-blocking socket fd, which is -1 if err is set. */
typedef void (*dial_fn)(struct dial *d, int fd, const struct err *err);

struct dial {   /* The owner embeds it, zeroed. */
    dial_fn fn; /* NULL: not running */
    char *host;
    int port, fd;
    int ttl;          /* See base/ttl.h. The owner may set it before dial_start(). */
    bool keeps_alive; /* The connection fails if the peer vanishes. The owner may set it before dial_start(). */
    int error;        /* the errno of an attempt that failed at once */
    int first_error;  /* It is reported if all addresses fail. */
    struct loop_fd source;
    struct loop_timer timer;
    union dial_address addresses[2 * DIAL_ADDRESSES]; /* A slow address is queued a second time. */
    size_t resolved, len, next;
};

void dial_start(struct dial *d, struct loop *loop, const char *host, int port, dial_fn fn); /* It has no time limit. */
void dial_stop(struct dial *d);                                                             /* also if not running */
