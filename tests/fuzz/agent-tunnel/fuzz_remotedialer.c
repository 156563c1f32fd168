/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_remotedialer.c - reads the input as an upgrade response, as one message, and as a tunnel's WebSocket frames.
 * A message means the same however it is split, and its header survives a round trip.
 */
#include <string.h>

#include "base/log.h"
#include "fuzz.h"
#include "multiplexer.h"
#include "remotedialer.h"

static void fuzz_upgrade_response(const uint8_t *data, size_t len)
{
    AUTO(buf_done) struct buf response = BUF_TEXT;
    struct err err = ERR_INIT;

    buf_add(&response, data, len);
    const ssize_t used = remotedialer_check_upgrade(&response, "dGhlIHNhbXBsZSBub25jZQ==", &err);
    assert(used <= (ssize_t)len && (used < 0) == (err.code != 0) && !strchr(err.msg, '\n'));
}

static void fuzz_tunnel_message(const uint8_t *data, size_t len)
{
    struct remotedialer_message whole = { 0 }, split = { 0 }, copy = { 0 };
    const ssize_t used = remotedialer_parse(&whole, data, len);
    uint8_t header[REMOTEDIALER_HEADER_BYTES];
    ssize_t sum = 0;

    for (size_t i = 0; i < len && sum >= 0; i++) {
        const ssize_t n = remotedialer_parse(&split, data + i, 1);
        sum = n < 0 ? n : sum + n;
    }
    assert(sum == used && split.connection == whole.connection && split.type == whole.type);
    assert(strcmp(split.text, whole.text) == 0);
    (void)remotedialer_parse(&copy, header, remotedialer_put_header(header, whole.connection, REMOTEDIALER_DATA));
    assert(copy.has_header && copy.connection == whole.connection);
}

/* Nothing can listen on port 0. The loop does not run, so connections stay open and their queues grow. */
static void fuzz_tunnel_frames(const uint8_t *data, size_t len)
{
    static struct loop *loop;
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct err err = ERR_INIT;
    struct loop_defer wake;

    if (!loop && loop_new(&loop, &err) < 0)
        abort();
    loop_defer_init(&wake, loop, "wake", NULL);
    struct multiplexer *m = multiplexer_new(&(struct multiplexer_opts){ loop, { "127.0.0.1", 0 }, &out, &wake });
    const ssize_t used = multiplexer_receive(m, data, len, &err);
    assert(used == (ssize_t)len || (used < 0 && *err.msg));
    multiplexer_tick(m);
    multiplexer_free(m);
    loop_defer_stop(&wake);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    log_set_level(LOG_LEVEL_ERROR);
    fuzz_upgrade_response(data, len);
    fuzz_tunnel_message(data, len);
    fuzz_tunnel_frames(data, len);
    return 0;
}
