/* SPDX-License-Identifier: Apache-2.0 */
/*
 * buf.h - a growing byte buffer, for text that we write and for data that others send.
 *
 * Writing (buf_add() and the like) never fails: inputs have limits of their own, and without memory we abort, as mem.h
 * does. So a chain of appends needs no checks. If the document has a maximum, call buf_too_large() once at its end, or
 * in each round where the size is a product of two inputs.
 *
 * Receiving (buf_receive(), buf_reserve()) never exceeds the maximum. The caller must check the result.
 *
 * data is never NULL after the first byte, and always ends in a NUL that len does not count.
 */
#pragma once

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"

struct buf {
    char *data;
    size_t len;
    size_t cap;
    size_t max_bytes;
};

#define BUF_INIT(max)      \
    {                      \
        .max_bytes = (max) \
    }
#define BUF_TEXT BUF_INIT(SIZE_MAX) /* for text that we write, without a maximum */

void buf_init(struct buf *b, size_t max_bytes);
void buf_done(struct buf *b); /* frees; the buffer may be used again, same maximum */
DEFINE_CLEANUP_DONE(struct buf, buf_done)
void buf_clear(struct buf *b); /* empty, keeps memory */

/* Writing. data lies outside the buffer. */
void buf_add(struct buf *b, const void *data, size_t len);
void buf_puts(struct buf *b, const char *s);
void buf_putc(struct buf *b, char c);
void buf_printf(struct buf *b, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void buf_vprintf(struct buf *b, const char *fmt, va_list ap);
void buf_add_percent_decoded(struct buf *b, const char *s); /* A "%" that begins no escape stands for itself. */
bool buf_too_large(const struct buf *b);                    /* larger than its maximum */

/* Receiving. -E2BIG, -ENOMEM: nothing was added. */
int buf_receive(struct buf *b, const void *data, size_t len) __attribute__((warn_unused_result));
/* Room for len more bytes, to be filled by the caller, then buf_commit(). NULL: too big. */
char *buf_reserve(struct buf *b, size_t len) __attribute__((warn_unused_result));
void buf_commit(struct buf *b, size_t len);
/* Adds as much as fits and drops the rest, where the beginning is enough. */
void buf_fill(struct buf *b, const void *data, size_t len);

void buf_consume(struct buf *b, size_t len); /* drops len bytes from the front */
const char *buf_str(const struct buf *b);    /* borrowed, "" when empty */
/* Caller owns a NUL-terminated string; the buffer is empty then. */
char *buf_take(struct buf *b) __attribute__((returns_nonnull, warn_unused_result));
