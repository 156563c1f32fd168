/* SPDX-License-Identifier: Apache-2.0 */
/* source_formats.c - zstd, xz and bzip2. Each reads concatenated streams, and ignores other data after them. */
#include <bzlib.h>
#include <errno.h>
#include <lzma.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "memory_budget.h"
#include "source.h"

#define ZSTD_WINDOW_LOG_MAX 29          /* 512 MiB, as in containerd */
#define XZ_MEMORY_BYTES     (272 * MIB) /* `xz -9` needs 65 MiB. */

/* The input ends unless another stream of the same format follows. */
static int end_unless(struct source *s, int (*at_stream)(struct source *s, struct err *err), struct err *err)
{
    int rc = at_stream(s->input, err);
    s->ended = rc == 0;
    return rc < 0 ? rc : 0;
}

/* ---- zstd ---- */

struct zstd_state {
    ZSTD_DCtx *context;
    bool is_in_frame;
    uint64_t window_bytes; /* the largest so far */
};

enum { ZSTD_HEADER_BYTES = 18 };

/* Returns the window of the frame that begins with these bytes, or 0. Spec: RFC 8878, section 3.1.1.1 */
static uint64_t zstd_window_bytes(const uint8_t *data, size_t len)
{
    const unsigned long long content_bytes = ZSTD_getFrameContentSize(data, len); /* 0 for a skippable frame */

    if (content_bytes == ZSTD_CONTENTSIZE_ERROR || content_bytes == 0)
        return 0;
    if (data[4] & 0x20) /* Single_Segment_Flag */
        return content_bytes;

    const uint64_t base = UINT64_C(1) << (10 + (data[5] >> 3));
    const uint64_t window_bytes = base + base / 8 * (data[5] & 7);
    return content_bytes < window_bytes ? content_bytes : window_bytes;
}

/* The library rejects an invalid header and a window that is too large. */
static int zstd_begin_frame(struct source *s, struct err *err)
{
    struct zstd_state *z = s->state;
    const int rc = source_fill(s->input, ZSTD_HEADER_BYTES, err);
    if (rc < 0)
        return rc;

    const uint64_t bytes = zstd_window_bytes(s->input->data, s->input->len);
    z->is_in_frame = true;
    if (bytes <= z->window_bytes || bytes > UINT64_C(1) << ZSTD_WINDOW_LOG_MAX)
        return 0;
    return memory_budget_take(bytes - TAKE(z->window_bytes, bytes), err);
}

static int zstd_open(struct source *s, struct err *err)
{
    struct zstd_state *z = s->state = NEW(struct zstd_state);
    z->context = ZSTD_createDCtx();
    if (!z->context)
        return err_set(err, -ENOMEM, "no memory for zstd");
    if (ZSTD_isError(ZSTD_DCtx_setParameter(z->context, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG_MAX)))
        return err_set(err, -ENOMEM, "no memory for zstd");
    return 0;
}

static int zstd_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    struct zstd_state *z = s->state;
    int rc = z->is_in_frame ? source_fill(s->input, 1, err) : zstd_begin_frame(s, err);
    if (rc < 0)
        return rc;
    ZSTD_inBuffer from = { s->input->data, s->input->len, 0 };
    ZSTD_outBuffer to = { out, capacity, 0 };
    size_t status = ZSTD_decompressStream(z->context, &to, &from);
    if (ZSTD_getErrorCode(status) == ZSTD_error_frameParameter_windowTooLarge)
        return source_invalid(s, "the window is larger than 512 MiB", err);
    if (ZSTD_isError(status))
        return source_invalid(s, ZSTD_getErrorName(status), err);
    source_consume(s->input, from.pos);
    *ret_len = to.pos;
    z->is_in_frame = status != 0;
    if (status == 0)
        return end_unless(s, source_at_zstd, err);
    return from.pos || to.pos ? 0 : source_truncated(s, err);
}

static void zstd_close(struct source *s)
{
    (void)ZSTD_freeDCtx(((struct zstd_state *)s->state)->context);
}

const struct source_format source_zstd = { .name = "zstd", .open = zstd_open, .read = zstd_read, .close = zstd_close };

/* ---- xz ---- */

struct xz_state {
    lzma_stream stream; /* It must be the first member. */
    uint64_t taken_bytes;
};

/* The decoder stops at its limit before it allocates a larger dictionary. */
static int xz_open(struct source *s, struct err *err)
{
    if (!s->state)
        s->state = NEW(struct xz_state);
    struct xz_state *z = s->state;
    const bool can_continue = lzma_version_number() >= 50020062; /* Before 5.2.6, it fails after such a stop. */
    if (lzma_stream_decoder(&z->stream, can_continue ? z->taken_bytes + 1 : XZ_MEMORY_BYTES, 0) != LZMA_OK)
        return err_set(err, -ENOMEM, "no memory for xz");
    return 0;
}

static int xz_raise_limit(struct source *s, struct err *err)
{
    struct xz_state *z = s->state;
    const uint64_t bytes = lzma_memusage(&z->stream);

    if (bytes > XZ_MEMORY_BYTES)
        return source_invalid(s, "the dictionary is larger than 256 MiB", err);
    if (bytes <= z->taken_bytes || lzma_memlimit_set(&z->stream, bytes) != LZMA_OK)
        return err_set(err, -ENOMEM, "no memory for xz");
    return memory_budget_take(bytes - TAKE(z->taken_bytes, bytes), err);
}

static int xz_next_stream(struct source *s, struct err *err)
{
    struct source *in = s->input;
    int rc;
    while ((rc = source_fill(in, 1, err)) == 0 && in->len && in->data[0] == 0) /* Zeros may separate the streams. */
        source_consume(in, 1);
    if (rc == 0)
        rc = end_unless(s, source_at_xz, err);
    return rc < 0 || s->ended ? rc : xz_open(s, err);
}

static int xz_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    lzma_stream *z = s->state;
    struct source *in = s->input;
    int rc = source_fill(in, 1, err);
    if (rc < 0)
        return rc;
    z->next_in = in->data;
    z->avail_in = in->len;
    z->next_out = out;
    z->avail_out = capacity;
    lzma_ret status = lzma_code(z, LZMA_RUN);
    source_consume(in, in->len - z->avail_in);
    *ret_len = capacity - z->avail_out;
    if (status == LZMA_STREAM_END)
        return xz_next_stream(s, err);
    if (status == LZMA_BUF_ERROR) /* Two calls in a row have made no progress. */
        return source_truncated(s, err);
    if (status == LZMA_MEMLIMIT_ERROR)
        return xz_raise_limit(s, err);
    return status == LZMA_OK ? 0 : source_invalid(s, "the data is invalid", err);
}

static void xz_close(struct source *s)
{
    lzma_end(s->state);
}

const struct source_format source_xz = { .name = "xz", .open = xz_open, .read = xz_read, .close = xz_close };

/* ---- bzip2 ---- */

static int bzip2_open(struct source *s, struct err *err)
{
    if (!s->state)
        s->state = NEW(bz_stream);
    return BZ2_bzDecompressInit(s->state, 0, 0) == BZ_OK ? 0 : err_set(err, -ENOMEM, "no memory for bzip2");
}

static void bzip2_close(struct source *s)
{
    (void)BZ2_bzDecompressEnd(s->state);
}

static int bzip2_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    bz_stream *z = s->state;
    struct source *in = s->input;
    int rc = source_fill(in, 1, err);
    if (rc < 0)
        return rc;
    z->next_in = (char *)in->data;
    z->avail_in = (unsigned)in->len;
    z->next_out = (char *)out;
    z->avail_out = (unsigned)capacity;
    int status = BZ2_bzDecompress(z);
    size_t consumed = in->len - z->avail_in;
    source_consume(in, consumed);
    *ret_len = capacity - z->avail_out;
    if (status == BZ_STREAM_END) {
        bzip2_close(s);
        rc = end_unless(s, source_at_bzip2, err);
        return rc < 0 || s->ended ? rc : bzip2_open(s, err);
    }
    if (status != BZ_OK)
        return source_invalid(s, "the data is invalid", err);
    return consumed || *ret_len ? 0 : source_truncated(s, err);
}

const struct source_format source_bzip2 = {
    .name = "bzip2", .open = bzip2_open, .read = bzip2_read, .close = bzip2_close
};
