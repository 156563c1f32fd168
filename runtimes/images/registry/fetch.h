/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.h - verified content: a blob into a file or a pipe, a small document (index, manifest, configuration) into
 * memory. It comes from a puller, or from a directory (an unpacked archive, a layout).
 *
 * Before a puller is asked, a blob for a pipe is looked up in containerd's content store. Other content is not, because
 * a pod could then read the manifests of private images by naming their digests. Next comes what an earlier pull has
 * downloaded. Each source continues where the one before it has stopped.
 *
 * Both functions need a fiber.
 */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "manifest/fields_reader.h"
#include "puller.h"

struct fetch_opts {
    struct puller *puller;    /* If it is NULL, dir_fd is used. */
    int dir_fd;               /* of a directory */
    const char *source;       /* "blobs/sha256:…" at a registry, or a path in the directory */
    const char *path;         /* This file is created. If it is NULL, sink_fd is used. */
    int sink_fd;              /* The write end of a non-blocking pipe. blob_fetch() takes it, also if it fails. */
    const char *partial_path; /* The download is kept there (partial/partial.h). It may be NULL, and needs a size. */
    size_t first_source;      /* 0, or next_source of the fetch that this one repeats. */
    const char *digest;       /* It is NULL if it is not known, which needs dir_fd. */
    int64_t size_bytes;       /* If it is negative, the size is not known and max_bytes limits it. */
    uint64_t max_bytes;
    uint64_t min_free_bytes;                         /* for both files, as in struct disk_budget */
    void (*on_progress)(void *user, uint64_t bytes); /* It may be NULL. */
    void *user;
};

struct fetch_result { /* It is set after a failure too. */
    /* If it is not 0, the content was wrong and another source remains. The caller then discards what it has received,
     * and starts again with this value as first_source. It is one more than the index of the first host to try. */
    size_t next_source;
    bool has_partial; /* The fetch has opened partial_path. */
};

/* Returns 0 if the blob is verified. If the reader closes the pipe, the rest is still fetched and verified. After a
 * failure, a worker removes the file. */
int blob_fetch(const struct fetch_opts *opts, struct fetch_result *result, struct err *err);

struct doc_opts {
    struct puller *puller; /* If it is NULL, dir_fd is used. */
    int dir_fd;
    const char *source;
    const char *digest; /* It is NULL if it is not known. */
    bool digest_only;   /* The digest is enough, if the registry reports it. */
    size_t max_bytes;
    enum fields_kind kind; /* Unless it is FIELDS_NONE, the reader extracts the document's fields. */
    struct fields_reader reader;
};

struct doc { /* It starts zeroed. */
    struct buf data;
    char digest[DIGEST_TEXT_MAX];
    bool digest_only;   /* There is no data, and the digest is only the puller's word. */
    struct err invalid; /* why the reader has rejected the document, which then has no fields */
    struct image_fields fields;
    struct arena *arena;       /* of the fields */
    struct buf encoded_fields; /* See fields_read(). */
};
void doc_done(struct doc *d);
DEFINE_CLEANUP_DONE(struct doc, doc_done)

/* Replaces the content of d. Returns 0 if the document is verified. */
int doc_fetch(struct doc *d, const struct doc_opts *opts, struct err *err);
