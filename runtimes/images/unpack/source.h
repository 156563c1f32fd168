/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source.h - a sequence of bytes: a descriptor, or a decompressor that reads another source.
 *
 * The format is detected from the first bytes, because the media types of layers are unreliable.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct source;

struct source_format {
    const char *name;
    int (*open)(struct source *s, struct err *err);
    /* Produces up to capacity bytes, and sets s->ended after the last one. It may produce none if it consumed input. */
    int (*read)(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err);
    void (*close)(struct source *s);
};
extern const struct source_format source_gzip_isal, source_gzip_zlib, source_zstd, source_xz, source_bzip2;

struct source {
    const struct source_format *format;
    struct source *input; /* It is NULL for the descriptor. */
    void *state;          /* The format owns it. */
    bool started, ended;
    const uint8_t *data; /* These bytes have been produced but not consumed. */
    size_t len;
    uint8_t *buffer;
    /* The following members are for the descriptor. */
    int fd, stop_fd;
};

/* Reading fails with -ECANCELED once stop_fd is readable. Both descriptors are borrowed. */
struct source *source_new(int fd, int stop_fd);
struct source *source_free(struct source *s); /* It also frees the inputs of s. */
/* Replaces *s by a decompressor that reads it, until the data is not compressed. */
int source_decompress(struct source **s, bool use_zlib, struct err *err);
bool source_uses(const struct source *s, const struct source_format *format);

/* Fills out completely, unless the data ends. *ret_len is also valid after an error. */
int source_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err);
/* Discards the rest of the descriptor's data, so that the writer of a pipe can finish. */
int source_drain(struct source *s, struct err *err);

/* The following functions are for formats. */

/* Makes s->len at least min_len, which is small, unless the data ends first. */
int source_fill(struct source *s, size_t min_len, struct err *err);
void source_consume(struct source *s, size_t len);
/* Return 1 if the next bytes start a gzip member, zstd frame, xz stream or bzip2 stream, and otherwise 0. */
int source_at_gzip(struct source *s, struct err *err);
int source_at_zstd(struct source *s, struct err *err);
int source_at_xz(struct source *s, struct err *err);
int source_at_bzip2(struct source *s, struct err *err);
int source_invalid(const struct source *s, const char *reason, struct err *err); /* It returns -EINVAL. */
int source_truncated(const struct source *s, struct err *err);                   /* It returns -EINVAL. */
