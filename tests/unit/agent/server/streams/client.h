/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - the other end of a stream, on the test's loop: WebSocket, with a channel's number before each message. */
#pragma once

#include "base/clock.h"
#include "base/loop.h"
#include "base/websocket.h"
#include "fact.h"
#include "streams/streams.h"

enum { CLIENT_CHANNELS = 6 };

struct client {
    struct loop *loop;
    int fd;
    struct loop_fd source;
    struct websocket *socket;
    struct buf raw, out, got[CLIENT_CHANNELS];
    int channel; /* of the message being read; -1: at its number */
    bool lazy;   /* it reads nothing */
    bool closed; /* the server has closed the connection */
};

/* The server's end, non-blocking. */
int client_open(struct client *c, struct loop *loop);
void client_done(struct client *c);
void client_send(struct client *c, unsigned char channel, const void *data, size_t len);
void client_end(struct client *c, unsigned char channel); /* as in version 5 */
void client_read(struct client *c, bool reads);

#define DRIVE(loop, cond)                                                                \
    do {                                                                                 \
        for (int64_t end_ = clock_boot_ms() + 10000; !(cond) && clock_boot_ms() < end_;) \
            (void)loop_once((loop), 5);                                                  \
        assert_true(cond);                                                               \
    } while (0)
