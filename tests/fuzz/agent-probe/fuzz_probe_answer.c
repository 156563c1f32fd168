/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_probe_answer.c - a container's response to an HTTP probe, as HTTP/1 and as HTTP/2. The result does not depend on
 * how the bytes are split, the end of the connection ends the response, and no redirect adds lines to the request. */
#include <stdint.h>
#include <stdlib.h>

#include "base/str.h"
#include "process/response.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int receive(const struct probe_request *request, bool version_2, const char *data, size_t size, size_t piece,
                   struct probe_response *response)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct http1 *http1 = version_2 ? NULL : http1_new(response);
    struct http2 *http2 = version_2 ? http2_new(request, response, &out) : NULL;
    struct err err = ERR_INIT;
    int r = 0;

    for (size_t n = 1; r == 0 && !response->complete; data += n, size -= n) {
        if (n == 0)
            abort();
        n = size < piece ? size : piece;
        r = version_2 ? http2_receive(http2, data, n, &err) : http1_receive(http1, data, n, &err);
    }
    if (r != err.code || response->body.len > PROBE_BODY_BYTES || (response->complete && !response->has_head))
        abort();
    http1_free(http1);
    http2_free(http2);
    return r;
}

static void follow(const struct probe_request *request, const struct probe_response *response)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct probe_request next;
    struct err err = ERR_INIT;
    size_t fields, lines = 0;

    if (probe_request_redirect(request, 302, response->location, &next, &err) != PROBE_RESPONSE_REDIRECT ||
        probe_request_validate(&next, &err) < 0)
        return;
    probe_request_write(&next, &out);
    (void)probe_request_fields(&next, &fields);
    for (size_t i = 0; i < out.len; i++)
        lines += out.data[i] == '\n' || out.data[i] == '\r';
    if (lines != 2 * (fields + 2) || !str_eq(next.url.host, "10.0.0.1"))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct probe_response whole = PROBE_RESPONSE_INIT, pieces = PROBE_RESPONSE_INIT, frames = PROBE_RESPONSE_INIT;
    const struct k8s_http_get_action action = { .path = "/a/b?c" };
    const char *text = (const char *)data;
    struct probe_request request;

    if (probe_request_init(&request, arena, &action, "10.0.0.1:80", false, NULL) < 0)
        abort();
    if (receive(&request, false, text, size, SIZE_MAX, &whole) != receive(&request, false, text, size, 1, &pieces) ||
        whole.status != pieces.status || whole.has_head != pieces.has_head || whole.body.len != pieces.body.len)
        abort();
    (void)receive(&request, true, text, size, SIZE_MAX, &frames);
    follow(&request, &whole);
    follow(&request, &frames);
    probe_response_done(&whole);
    probe_response_done(&pieces);
    probe_response_done(&frames);
    return 0;
}
