/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fields.h - the fields that the store uses from an index, a manifest or a configuration, in the encoding of wire.h.
 * oarsman-manifest writes them, and the store reads them without trust. Pure but for memory.
 */
#pragma once

#include "manifest.h"

/* It must change with the encoding, and with the meaning of a document. It is also part of the cache's file names. */
#define FIELDS_FORMAT "1"

enum fields_kind {
    FIELDS_NONE,
    FIELDS_OF_MANIFEST, /* or of an index */
    FIELDS_OF_CONFIG,
    /* Earlier releases matched keys exactly, so they may have stored an image with an invalid value under "user". */
    FIELDS_OF_STORED_CONFIG,
};
const char *fields_kind_name(enum fields_kind kind); /* the argument of oarsman-manifest */

struct image_fields { /* Only the member of the kind is used. */
    struct image_document manifest;
    struct image_spec spec;
};

void fields_encode(enum fields_kind kind, const struct image_fields *fields, struct buf *out);
void fields_encode_error(const struct err *err, struct buf *out);
/* Returns a limit for the encoding of a document with this size. */
size_t fields_max_bytes(size_t document_bytes);

/* Returns 0, the error that was encoded, or another one if the fields are malformed. A manifest has passed
 * manifest_check(), and all strings are UTF-8. */
int fields_decode(enum fields_kind kind, const void *data, size_t len, struct arena *arena, struct image_fields *ret,
                  struct err *err);
