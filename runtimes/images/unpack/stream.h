/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stream.h - the uncompressed bytes of a layer, counted and hashed on their way to the reader of the archive.
 *
 * The digest that an image configuration promises (the diff id) is that of the whole uncompressed stream, with the
 * padding and whatever else follows the archive's end: stream_finish() reads that, too.
 *
 * Either thread can hash a chunk. Decompression is the slower half for large files, and the reader's system calls for
 * small ones, so the thread that would otherwise wait takes that work.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "digest.h"
#include "unpack.h"

struct stream {
    struct stream_queue *queue; /* A second thread fills it with decompressed chunks. */
    const char *at;             /* the next byte of the current chunk */
    size_t left;                /* the rest of that chunk */
    bool ended;
    bool used_isal; /* stream_done() sets it. */
};

/* stream_done() must follow, even after an error. */
int stream_open(struct stream *s, const struct unpack_request *request, struct err *err);
/* The next bytes, between 1 and max, borrowed until the next call. 1; 0: there are no more; < 0. */
int stream_take(struct stream *s, size_t max, const char **ret_data, size_t *ret_len, struct err *err);
/* As many of len bytes as there are. */
int stream_read(struct stream *s, char *dst, size_t len, size_t *ret_len, struct err *err);
int stream_finish(struct stream *s, char ret_digest[DIGEST_TEXT_MAX], struct err *err); /* reads what is left */
/* Stops the second thread, even if that waits for input. */
void stream_done(struct stream *s);
