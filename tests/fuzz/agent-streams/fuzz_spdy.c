/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_spdy.c - a connection's bytes, in pieces whose size the first byte says: the events lie within them, whatever
 * the pieces are, and headers and parts are bounded. */
#include <stdint.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/spdy.h"
#include "base/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool fuzz_event(struct spdy_event *e, const char *piece, size_t len)
{
    bool sane = e->kind != SPDY_DATA || !e->len || (e->data >= piece && e->data + e->len <= piece + len);

    if (e->len > SPDY_PART_BYTES)
        sane = false;
    if (e->kind == SPDY_OPEN && (e->stream % 2 == 0 || strv_len(e->headers) > 2 * LIMIT_STREAM_HEADERS))
        sane = false;
    strv_free(e->headers);
    return sane;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct spdy s;
    size_t piece = size ? data[0] + 1u : 1, at = 1, end = 1;

    if (!size || spdy_init(&s, NULL) < 0)
        return 0;
    while (end < size) {
        struct spdy_event e;
        struct err err = ERR_INIT;
        end = end + piece < size ? end + piece : size;
        ssize_t n;
        while ((n = spdy_read(&s, data + at, end - at, &e, &err)) > 0) {
            if ((size_t)n > end - at || !fuzz_event(&e, (const char *)data + at, end - at))
                abort();
            at += (size_t)n;
        }
        strv_free(n <= 0 ? e.headers : NULL);
        if (n < 0 && !*err.msg)
            abort();
        if (n < 0)
            break;
    }
    spdy_done(&s);
    return 0;
}
