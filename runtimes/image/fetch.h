/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.h - content from where it is, verified: a blob into a file, a small document (index, manifest, configuration)
 * into memory.
 *
 * It comes from a registry, or from a directory (an unpacked archive, a layout). A blob's stream that breaks goes on
 * where it stopped (Range), with a pause that grows while nothing comes; after some tries without progress it ends.
 */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/loop.h"
#include "registry.h"

struct fetch_opts {
    struct loop *loop;
    struct registry *registry; /* or: */
    int dir_fd;                /* of a directory, read when registry is NULL */
    const char *source;        /* "blobs/sha256:…" at a registry, a path in the directory; copied */
    const char *path;          /* the file to make, must not exist; copied. NULL: sink_fd is used */
    int sink_fd;               /* The write end of a non-blocking pipe. fetch_start() takes it, also if it fails. */
    size_t first_source;       /* 0, or next_source of the fetch that this one repeats. */
    const char *digest;        /* NULL: not known; copied */
    int64_t size_bytes;        /* < 0: not known, and no more than max_bytes */
    uint64_t max_bytes;
};

struct fetch;
typedef void (*fetch_progress_fn)(struct fetch *f, uint64_t bytes);
typedef void (*fetch_done_fn)(struct fetch *f, const struct err *err); /* NULL: the file is there. Once */

/* Embedded in its owner. */
struct fetch {
    fetch_progress_fn on_progress;
    fetch_done_fn on_done;
    /* Set for on_done. If it is not 0, the content was wrong and another source remains. The owner then calls
     * fetch_cancel(), discards what it has received, and starts again with this value as first_source. */
    size_t next_source;
    /* private */
    struct fetch_opts opts;
    struct ingest *ingest;
    struct registry_get get;
    struct loop_timer retry;
    unsigned failures;
    uint64_t start_bytes, skip_bytes; /* of this attempt: what was there; what comes again and is passed over */
    struct fetch_copy *copy;
    bool from_start; /* the registry gives no parts: the whole comes again, and what is there is passed over */
};

/* 0: on_done will come, not from within. */
int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err);
void fetch_cancel(struct fetch *f); /* also when it is not running: frees. No call after it; no file is left */

/*
 * Content on its way to disk. Bytes are taken on the loop and written and hashed on a worker, one chunk being filled
 * while another is written; more than that has to wait. A file that does not end with the promised
 * size and digest is removed.
 *
 * on_room(): after ingest_add() said no, or a write failed. on_finish(), err NULL: the file is complete and verified,
 * and now the owner's. Of opts, what is about the file counts.
 */
struct ingest;
int ingest_new(const struct fetch_opts *opts, void (*on_room)(void *user),
               void (*on_finish)(void *user, const struct err *err), void *user, struct ingest **ret, struct err *err);
/* Also in the middle: a write under way ends later, nothing is called any more. Removes a file not
 * finished. NULL is fine. */
struct ingest *ingest_free(struct ingest *in); /* NULL */
/* false: no room, nothing was taken, on_room() comes. */
bool ingest_add(struct ingest *in, const void *data, size_t len);
uint64_t ingest_bytes(const struct ingest *in); /* taken so far */
/* What went wrong so far, NULL: nothing. Bytes taken after a failure are dropped. */
const struct err *ingest_error(const struct ingest *in);
void ingest_finish(struct ingest *in); /* on_finish() comes, not from within */

struct doc_opts {
    struct loop *loop;
    struct registry *registry; /* or, when NULL: */
    int dir_fd;
    const char *source; /* copied */
    const char *accept; /* for a registry; static */
    const char *digest; /* NULL: not known; copied */
    bool digest_only;   /* of a registry's, if it answers with the digest alone */
    size_t max_bytes;
};

struct doc;
typedef void (*doc_done_fn)(struct doc *d, const struct err *err); /* NULL: data and digest are there */
struct doc {                                                       /* embedded */
    doc_done_fn on_done;
    struct buf data;  /* after success, until doc_done() */
    char digest[136]; /* of data */
    bool digest_only; /* there is no data */
    /* private */
    struct registry_get get;
    struct doc_read *read;
    char *wanted; /* digest */
};
int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err);
void doc_done(struct doc *d); /* frees, also in the middle (then no call comes) */
