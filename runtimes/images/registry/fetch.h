/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.h - verified content: a blob into a file or a pipe, a small document (index, manifest, configuration) into
 * memory. It comes from a puller, or from a directory (an unpacked archive, a layout).
 *
 * Before a puller is asked, a blob for a pipe is looked up in containerd's content store. Other content is not, because
 * a pod could then read the manifests of private images by naming their digests. Next comes what an earlier pull has
 * downloaded. Each source continues where the one before it has stopped.
 */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/loop.h"
#include "manifest/fields_reader.h"
#include "puller.h"

struct fetch_opts { /* The strings are copied. */
    struct loop *loop;
    struct puller *puller;    /* If it is NULL, dir_fd is used. */
    int dir_fd;               /* of a directory */
    const char *source;       /* "blobs/sha256:…" at a registry, or a path in the directory */
    const char *path;         /* This file is created. If it is NULL, sink_fd is used. */
    int sink_fd;              /* The write end of a non-blocking pipe. fetch_start() takes it, also if it fails. */
    const char *partial_path; /* The download is kept there (partial/partial.h). It may be NULL, and needs a size. */
    size_t first_source;      /* 0, or next_source of the fetch that this one repeats. */
    const char *digest;       /* It is NULL if it is not known, which needs dir_fd. */
    int64_t size_bytes;       /* If it is negative, the size is not known and max_bytes limits it. */
    uint64_t max_bytes;
    uint64_t min_free_bytes; /* for both files, as in struct disk_budget */
};

struct fetch;
typedef void (*fetch_progress_fn)(struct fetch *f, uint64_t bytes);    /* It must not cancel the fetch. */
typedef void (*fetch_done_fn)(struct fetch *f, const struct err *err); /* It runs once. NULL means verified. */

enum fetch_source { FETCH_DIRECTORY, FETCH_CONTENT_STORE, FETCH_PARTIAL, FETCH_PULLER };

/* Embedded in its owner. */
struct fetch {
    fetch_progress_fn on_progress;
    fetch_done_fn on_done;
    /* Set for on_done. If it is not 0, the content was wrong and another source remains. The owner then calls
     * fetch_cancel(), discards what it has received, and starts again with this value as first_source. It is one more
     * than the index of the first host to try. */
    size_t next_source;
    bool has_partial; /* It has opened partial_path. */
    /* private */
    struct fetch_opts opts; /* It has no strings. */
    char *path, *digest, *partial_path;
    struct ingest *ingest;
    enum fetch_source source;
    enum fetch_source first_sender; /* Wrong content is blamed on the source of the first bytes. */
    bool has_tried_all_hosts;
    struct file_source *file;
    struct partial_opening *opening; /* It is NULL unless a worker is opening partial_path. */
    struct puller_call call;
    struct err wrong_content;
};

/* 0: on_done will come, not from within. If the reader closes the pipe, the rest is still fetched and verified. */
int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err);
void fetch_cancel(struct fetch *f); /* also when it is not running: frees. No call after it; no file is left */

struct doc_opts { /* The strings are copied. */
    struct loop *loop;
    struct puller *puller; /* If it is NULL, dir_fd is used. */
    int dir_fd;
    const char *source;
    const char *digest; /* It is NULL if it is not known. */
    bool digest_only;   /* The digest is enough, if the registry reports it. */
    size_t max_bytes;
    enum fields_kind kind; /* Unless it is FIELDS_NONE, the reader extracts the document's fields. */
    struct fields_reader reader;
};

struct doc;
typedef void (*doc_done_fn)(struct doc *d, const struct err *err); /* NULL means that it is verified. */
struct doc {                                                       /* It is embedded in its owner. */
    doc_done_fn on_done;
    /* These are set after a success, until doc_done(). The owner may take the buffers and the arena. */
    struct buf data;
    char digest[DIGEST_TEXT_MAX];
    bool digest_only;   /* There is no data, and the digest is only the puller's word. */
    struct err invalid; /* why the reader has rejected the document, which then has no fields */
    struct image_fields fields;
    struct arena *arena;       /* of the fields */
    struct buf encoded_fields; /* See fields_read(). */
    /* private */
    char *wanted; /* digest */
    struct puller_call call;
    struct doc_job *job;
};
int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err);
void doc_done(struct doc *d); /* frees, also in the middle (then no call comes) */
