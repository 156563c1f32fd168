/* SPDX-License-Identifier: Apache-2.0 */
#include "mux.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

enum { CHANNEL_PLUGIN_SERVICE = 1, CHANNEL_RUNTIME_SERVICE, GO_BUFFER_BYTES = 4096 };

void nri_mux_init(struct nri_mux *mux)
{
    const struct buf stream = BUF_INIT(2 * (size_t)TTRPC_MESSAGE_MAX_BYTES);

    *mux = (struct nri_mux){ .responses = stream, .requests = stream };
}

void nri_mux_done(struct nri_mux *mux)
{
    buf_done(&mux->responses);
    buf_done(&mux->requests);
}

static void mux_add_header_byte(struct nri_mux *mux, unsigned char byte)
{
    uint32_t header[2];

    mux->header[mux->header_len++] = byte;
    if (mux->header_len < sizeof(header))
        return;
    memcpy(header, mux->header, sizeof(header));
    mux->channel = be32toh(header[0]);
    mux->remaining = be32toh(header[1]);
    mux->header_len = 0;
}

int nri_mux_feed(struct nri_mux *mux, const void *data, size_t len, struct err *err)
{
    const unsigned char *bytes = data;

    for (size_t at = 0; at < len;) {
        if (mux->remaining == 0) {
            mux_add_header_byte(mux, bytes[at++]);
            continue;
        }
        const uint32_t n = len - at < mux->remaining ? (uint32_t)(len - at) : mux->remaining;
        struct buf *stream = NULL;

        if (mux->channel == CHANNEL_PLUGIN_SERVICE)
            stream = &mux->responses;
        else if (mux->channel == CHANNEL_RUNTIME_SERVICE)
            stream = &mux->requests;
        if (mux->remaining > TTRPC_HEADER_BYTES + TTRPC_MESSAGE_MAX_BYTES)
            return err_set(err, -E2BIG, "a chunk of channel %u exceeds 4 MiB", mux->channel);
        if (stream) {
            if (buf_receive(stream, bytes + at, n) < 0)
                return err_set(err, -E2BIG, "a chunk of channel %u exceeds 4 MiB", mux->channel);
        }
        mux->remaining -= n;
        at += n;
    }
    return 0;
}

int nri_mux_next(struct nri_mux *mux, struct arena *arena, struct ttrpc_frame *ret, struct err *err)
{
    enum ttrpc_type expected = TTRPC_RESPONSE;
    int r = ttrpc_frame_take(&mux->responses, arena, ret, err);

    if (r == TTRPC_INCOMPLETE) {
        expected = TTRPC_REQUEST;
        r = ttrpc_frame_take(&mux->requests, arena, ret, err);
    }
    return r == 0 && ret->type != expected ? err_set(err, -EPROTO, "a ttrpc frame is on the wrong channel") : r;
}

static void mux_write_chunk(uint32_t channel, const char *data, size_t len, struct buf *out)
{
    const uint32_t header[2] = { htobe32(channel), htobe32((uint32_t)len) };

    buf_add(out, header, sizeof(header));
    buf_add(out, data, len);
}

/* NRI's library fails if a chunk does not fit the buffer that it reads into, and also if more than 256 chunks are
 * queued. So a frame is split exactly as Go's buffered writer splits it. */
int nri_mux_write(const struct ttrpc_frame *frame, struct buf *out, struct err *err)
{
    const uint32_t channel = frame->type == TTRPC_REQUEST ? CHANNEL_PLUGIN_SERVICE : CHANNEL_RUNTIME_SERVICE;
    AUTO(buf_done) struct buf bytes = BUF_TEXT;

    if (ttrpc_frame_write(frame, &bytes, err) < 0)
        return err->code;
    const size_t first = bytes.len < GO_BUFFER_BYTES ? bytes.len : GO_BUFFER_BYTES;
    mux_write_chunk(channel, bytes.data, first, out);
    if (bytes.len > first)
        mux_write_chunk(channel, bytes.data + first, bytes.len - first, out);
    return 0;
}
