/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fields_reader.h - gets the fields of a document from oarsman-manifest, or from the cache of its results. Blocking.
 *
 * The caller has checked the document against its digest. A new process without network and files then reads those
 * bytes and nothing else. So only the document's author can influence its fields: neither the puller nor another image
 * can. That also makes the result fit for a cache by digest, in fields/HEX.KIND. A missing or damaged cache file
 * is written again, and one whose blob is gone is collected.
 */
#pragma once

#include "fields.h"

struct fields_reader {
    const char *root;    /* of the store */
    const char *program; /* the path of oarsman-manifest */
    bool read_only;
    int64_t timeout_ms; /* It shortens the program's deadline, within limits. 0 leaves it. */
};

enum { FIELDS_INVALID = 1 };

/* Returns 0, FIELDS_INVALID with the reason in *err, or an error that says nothing about the document. On success,
 * ret_encoded is replaced with the argument for fields_save(), or stays empty if the cache has it. */
int fields_read(const struct fields_reader *reader, enum fields_kind kind, const char *digest,
                const struct buf *document, struct arena *arena, struct image_fields *ret, struct buf *ret_encoded,
                struct err *err);
/* A failure only costs a later reader a process, so it is ignored. */
void fields_save(const char *root, enum fields_kind kind, const char *digest, const struct buf *encoded);
/* Does both, for a blob of the store. */
int fields_read_stored(const struct fields_reader *reader, enum fields_kind kind, const char *digest,
                       const struct buf *document, struct arena *arena, struct image_fields *ret, struct err *err);

void fields_collect(const char *root);
