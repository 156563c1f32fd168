/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_cri_stream.c - the input is a URL, a newline and the bytes of a streaming server. The output and the result must
 * not depend on how those bytes are split, and all buffers must stay within their limits.
 */
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "stream_protocol.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int replay_session(enum cri_stream_kind kind, const struct cri_stream_url *url, const char *data, size_t len,
                          size_t step, struct buf *output)
{
    const struct cri_stream_request request = { .kind = kind, .stdout_open = true, .stderr_open = true, .port = 80 };
    struct err err = ERR_INIT;
    struct cri_codec codec;
    struct cri_output part;
    ssize_t n = cri_codec_init(&codec, &request, url, &err);

    for (size_t at = 0, end = 0; n == 0 && end < len && !codec.finished;) {
        if (end - at > SPDY_HEADER_BYTES + LIMIT_STREAM_FRAME_BYTES)
            abort();
        end = len - end > step ? end + step : len;
        while ((n = cri_codec_read(&codec, data + at, end - at, &part, &err)) > 0) {
            at += (size_t)n;
            if (at > end || part.len > (size_t)n)
                abort();
            if (part.len)
                buf_add(output, part.data, part.len);
        }
    }
    const int result = n < 0 ? (int)n : cri_codec_result(&codec, &err);
    if (result > 255 || (result < 0 && !err.msg[0]) || codec.status.len > CRI_CODEC_STATUS_BYTES ||
        codec.out.len > CRI_CODEC_OUT_BYTES + SPDY_HEADER_BYTES + 4)
        abort();
    cri_codec_done(&codec);
    return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data, *newline = size ? memchr(text, '\n', size) : NULL;
    struct cri_stream_url url;

    if (!newline)
        return 0;
    AUTO(free) char *line = xstrndup(text, (size_t)(newline - text));
    if (cri_stream_url_parse(line, &url, NULL) < 0)
        return 0;
    if (url.path[0] != '/' || strpbrk(url.path, " \r"))
        abort();

    const size_t len = size - (size_t)(newline + 1 - text);
    const enum cri_stream_kind kind = strstr(url.path, "portforward") ? CRI_STREAM_PORT_FORWARD : CRI_STREAM_EXEC;
    AUTO(buf_done) struct buf whole = BUF_TEXT, split = BUF_TEXT;
    if (replay_session(kind, &url, newline + 1, len, len, &whole) !=
            replay_session(kind, &url, newline + 1, len, 1 + size % 13, &split) ||
        whole.len != split.len || memcmp(buf_str(&whole), buf_str(&split), whole.len) != 0)
        abort();
    return 0;
}
