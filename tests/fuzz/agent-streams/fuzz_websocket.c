/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_websocket.c - the frames of a client or of a server: parts of a bounded size that begin and end in turn, or an
 * error. The input is also sent as a message in each direction, and must arrive unchanged.
 */
#include <string.h>

#include "base/err.h"
#include "base/websocket.h"
#include "fuzz.h"

struct endpoint {
    struct websocket *websocket;
    struct buf out, received;
    bool in_message;
};

static void endpoint_on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct endpoint *e = user;

    assert(first != e->in_message && len <= WEBSOCKET_PART_BYTES);
    e->in_message = !last;
    buf_add(&e->received, data, len);
}

static bool endpoint_is_ready(void *user)
{
    (void)user;
    return true;
}

static void endpoint_init(struct endpoint *e, bool is_client)
{
    const struct websocket_events events = { .part = endpoint_on_part, .ready = endpoint_is_ready, .user = e };

    *e = (struct endpoint){ .out = BUF_TEXT, .received = BUF_TEXT };
    e->websocket = websocket_new(&events, &e->out, is_client);
}

static void endpoint_done(struct endpoint *e)
{
    websocket_free(e->websocket);
    buf_done(&e->out);
    buf_done(&e->received);
}

static void fuzz_frames(const uint8_t *data, size_t len, bool is_client)
{
    struct err err = ERR_INIT;
    struct endpoint reader;

    endpoint_init(&reader, is_client);
    const ssize_t used = websocket_read(reader.websocket, data, len, &err);
    assert(used < 0 ? err.msg[0] != '\0' : (size_t)used <= len);
    assert(reader.received.len <= len);
    endpoint_done(&reader);
}

static void fuzz_message(const uint8_t *data, size_t len, bool from_client)
{
    struct endpoint sender, receiver;

    endpoint_init(&sender, from_client);
    endpoint_init(&receiver, !from_client);
    websocket_ping(sender.websocket);
    websocket_write(sender.websocket, data, len);
    websocket_close(sender.websocket);

    const ssize_t used = websocket_read(receiver.websocket, sender.out.data, sender.out.len, NULL);
    assert(used == (ssize_t)sender.out.len && websocket_is_closed(receiver.websocket) && !receiver.in_message);
    assert(receiver.received.len == len && memcmp(buf_str(&receiver.received), data, len) == 0);
    endpoint_done(&sender);
    endpoint_done(&receiver);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    fuzz_frames(data, len, false);
    fuzz_frames(data, len, true);
    fuzz_message(data, len, false);
    fuzz_message(data, len, true);
    return 0;
}
