/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source_gzip.c - gzip, inflated by ISA-L or by zlib.
 *
 * This file parses the headers and trailers, and the libraries see only raw deflate data. ISA-L mishandles a header
 * that arrives in pieces, and its size check has only 32 bits. The CRC is not computed, because the diff ID covers the
 * same bytes. Data after the last member is ignored.
 *
 * Spec: RFC 1952
 */
#define ZLIB_CONST
#include <errno.h>
#include <isa-l/igzip_lib.h>
#include <string.h>
#include <zlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "source.h"

enum { HEADER_BYTES = 10, TRAILER_BYTES = 8 };
enum { FLAG_HEADER_CRC = 2, FLAG_EXTRA = 4, FLAG_NAME = 8, FLAG_COMMENT = 16 };

static int skip_bytes(struct source *s, size_t len, struct err *err)
{
    while (len) {
        int rc = source_fill(s->input, 1, err);
        if (rc < 0 || !s->input->len)
            return rc < 0 ? rc : source_truncated(s, err);
        size_t part = len < s->input->len ? len : s->input->len;
        source_consume(s->input, part);
        len -= part;
    }
    return 0;
}

static int skip_string(struct source *s, struct err *err)
{
    for (const uint8_t *end = NULL; !end;) {
        struct source *in = s->input;
        int rc = source_fill(in, 1, err);
        if (rc < 0 || !in->len)
            return rc < 0 ? rc : source_truncated(s, err);
        end = memchr(in->data, 0, in->len);
        source_consume(in, end ? (size_t)(end - in->data) + 1 : in->len);
    }
    return 0;
}

static int skip_extra_field(struct source *s, struct err *err)
{
    int rc = source_fill(s->input, 2, err);
    if (rc < 0 || s->input->len < 2)
        return rc < 0 ? rc : source_truncated(s, err);
    return skip_bytes(s, 2 + (size_t)(s->input->data[0] | s->input->data[1] << 8), err);
}

/* source_at_gzip() has accepted the input. */
static int skip_header(struct source *s, struct err *err)
{
    uint8_t flags = s->input->data[3];
    int rc = skip_bytes(s, HEADER_BYTES, err);
    if (rc == 0 && flags & FLAG_EXTRA)
        rc = skip_extra_field(s, err);
    if (rc == 0 && flags & FLAG_NAME)
        rc = skip_string(s, err);
    if (rc == 0 && flags & FLAG_COMMENT)
        rc = skip_string(s, err);
    return rc == 0 && flags & FLAG_HEADER_CRC ? skip_bytes(s, 2, err) : rc;
}

/* Skips the rest of the trailer, and the header of the next member if there is one. */
static int next_member(struct source *s, size_t trailer_bytes, struct err *err)
{
    int rc = skip_bytes(s, trailer_bytes, err);
    if (rc == 0)
        rc = source_at_gzip(s->input, err);
    s->ended = rc == 0;
    return rc > 0 ? skip_header(s, err) : rc;
}

/* ---- ISA-L ---- */

static int isal_open(struct source *s, struct err *err)
{
    s->state = NEW(struct inflate_state);
    isal_inflate_init(s->state);
    return skip_header(s, err);
}

static int isal_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    struct inflate_state *z = s->state;
    struct source *in = s->input;
    int rc = source_fill(in, 1, err);
    if (rc < 0)
        return rc;
    z->next_in = (uint8_t *)in->data;
    z->avail_in = (uint32_t)in->len;
    z->next_out = out;
    z->avail_out = (uint32_t)capacity;
    /* ISA-L compares this 32-bit counter with the size of its history. It must not wrap around in a large member. */
    if (z->total_out > INT32_MAX)
        z->total_out = INT32_MAX / 2;
    if (isal_inflate(z) != ISAL_DECOMP_OK)
        return source_invalid(s, "the data is invalid", err);
    size_t consumed = in->len - z->avail_in;
    source_consume(in, consumed);
    *ret_len = capacity - z->avail_out;
    if (z->block_state == ISAL_BLOCK_FINISH) {
        size_t read_ahead = (size_t)z->read_in_length / 8; /* Its bit buffer holds at most the whole trailer. */
        isal_inflate_reset(z);
        return next_member(s, TRAILER_BYTES - read_ahead, err);
    }
    if (consumed || *ret_len)
        return 0;
    return in->len ? source_invalid(s, "the decompressor makes no progress", err) : source_truncated(s, err);
}

const struct source_format source_gzip_isal = { .name = "gzip", .open = isal_open, .read = isal_read };

/* ---- zlib ---- */

static int zlib_open(struct source *s, struct err *err)
{
    s->state = NEW(z_stream);
    if (inflateInit2(s->state, -MAX_WBITS) != Z_OK)
        return err_set(err, -ENOMEM, "no memory for zlib");
    return skip_header(s, err);
}

static int zlib_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    z_stream *z = s->state;
    struct source *in = s->input;
    int rc = source_fill(in, 1, err);
    if (rc < 0)
        return rc;
    z->next_in = in->data;
    z->avail_in = (uInt)in->len;
    z->next_out = out;
    z->avail_out = (uInt)capacity;
    rc = inflate(z, Z_NO_FLUSH);
    source_consume(in, in->len - z->avail_in);
    *ret_len = capacity - z->avail_out;
    if (rc == Z_STREAM_END) {
        (void)inflateReset(z);
        return next_member(s, TRAILER_BYTES, err);
    }
    if (rc == Z_BUF_ERROR)
        return source_truncated(s, err);
    if (rc == Z_OK)
        return 0;
    return source_invalid(s, z->msg ? z->msg : zError(rc), err);
}

static void zlib_close(struct source *s)
{
    (void)inflateEnd(s->state);
}

const struct source_format source_gzip_zlib = {
    .name = "gzip", .open = zlib_open, .read = zlib_read, .close = zlib_close
};
