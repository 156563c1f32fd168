/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.h - verified content: a blob into a file or a pipe, a small document (index, manifest, configuration) into
 * memory.
 *
 * It comes from a registry, or from a directory (an unpacked archive, a layout). Each fetch from a registry tries its
 * hosts in order, and the next host continues where a failed one stopped. A blob for a pipe is first looked up in
 * containerd's content store. Other content is not, because a pod could then read the manifests of private images by
 * naming their digests.
 *
 * If all hosts fail during an outage, and the pull would lose what it has downloaded, the fetch keeps trying them until
 * the progress timeout.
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
    uint64_t min_free_bytes; /* for path, as in struct disk_budget */
};

struct fetch;
typedef void (*fetch_progress_fn)(struct fetch *f, uint64_t bytes);    /* It must not cancel the fetch. */
typedef void (*fetch_done_fn)(struct fetch *f, const struct err *err); /* NULL: it is verified. Once */

/* Embedded in its owner. */
struct fetch {
    fetch_progress_fn on_progress;
    fetch_done_fn on_done;
    /* Set for on_done. If it is not 0, the content was wrong and another source remains. The owner then calls
     * fetch_cancel(), discards what it has received, and starts again with this value as first_source. */
    size_t next_source;
    /* private */
    struct loop *loop;
    struct registry *registry;
    char *path, *digest;
    int64_t size_bytes;
    bool to_pipe;
    struct ingest *ingest;
    size_t source;       /* 0 is the local file, and the registry's hosts follow. */
    size_t first_sender; /* This source has supplied the first bytes, if there are any. */
    size_t first_source;
    bool saw_outage;       /* in this round through the hosts */
    uint64_t outage_bytes; /* The outage began at this offset and time. */
    int64_t outage_since_ms;
    struct loop_timer next_round;
    struct registry_waiter hosts_ready;
    struct file_source *file;
    struct download *download;
};

/* 0: on_done will come, not from within. If the reader closes the pipe, the rest is still fetched and verified. */
int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err);
void fetch_cancel(struct fetch *f); /* also when it is not running: frees. No call after it; no file is left */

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
    struct registry *registry;
    struct registry_waiter hosts_ready;
    size_t host;
    char *source;
    const char *accept;
    bool digest_suffices;
    struct registry_get get;
    struct doc_read *read;
    char *wanted; /* digest */
};
int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err);
void doc_done(struct doc *d); /* frees, also in the middle (then no call comes) */
