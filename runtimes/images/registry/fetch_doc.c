/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch_doc.c - reads a small document into memory, from a puller or from a directory. A worker then checks its digest,
 * and only afterwards hands it to the reader of its fields.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "fetch.h"

#define READ_BYTES (16 * KIB)

struct doc_job {
    struct doc *doc;
    const struct doc_opts *opts;
};

static int doc_append(struct doc *d, const struct doc_opts *opts, const void *data, size_t len, struct err *err)
{
    if (buf_receive(&d->data, data, len) < 0)
        return err_set(err, -E2BIG, "%s is larger than %zu bytes", opts->source, opts->max_bytes);
    return 0;
}

/* ---- on the worker ---- */

static int doc_read_file(struct doc *d, const struct doc_opts *opts, struct err *err)
{
    AUTO(close) int fd = -1;
    int r = path_open_beneath(opts->dir_fd, opts->source, O_RDONLY | O_NONBLOCK, 0, &fd, err);

    while (r == 0) {
        char data[READ_BYTES];
        const ssize_t n = read(fd, data, sizeof(data));

        if (n < 0)
            return err_errno(err, errno, "read %s", opts->source);
        if (n == 0)
            break;
        r = doc_append(d, opts, data, (size_t)n, err);
    }
    return r;
}

static int doc_job_run(void *user, struct err *err)
{
    const struct doc_job *job = user;
    const struct doc_opts *opts = job->opts;
    struct doc *d = job->doc;

    if (!opts->puller) {
        if (doc_read_file(d, opts, err) < 0)
            return err->code;
    }

    digest_of(opts->digest, buf_str(&d->data), d->data.len, d->digest);
    if (opts->digest && !str_eq(opts->digest, d->digest))
        return err_set(err, -EBADMSG, "unexpected digest %s, expected %s", d->digest, opts->digest);
    if (opts->kind == FIELDS_NONE)
        return 0;

    const int r = fields_read(&opts->reader, opts->kind, d->digest, &d->data, d->arena, &d->fields, &d->encoded_fields,
                              &d->invalid);
    if (r == -ETIMEDOUT)
        return err_set(err, -ETIME, "%s", d->invalid.msg);
    if (r < 0) /* A missing program must not look like a missing image. */
        return err_set(err, r == -ENOENT ? -EIO : r, "%s", d->invalid.msg);
    return 0;
}

/* ---- in the fiber ---- */

static int doc_download(struct doc *d, const struct doc_opts *opts, struct err *err)
{
    AUTO(puller_call_done) struct puller_call call = { .puller = NULL };
    struct puller_command command = {
        .type = opts->digest_only ? PULLER_GET_DIGEST : PULLER_GET_DOCUMENT,
        .max_bytes = opts->max_bytes,
    };

    (void)snprintf(command.path, sizeof(command.path), "%s", opts->source);
    puller_call_start(&call, opts->puller, &command);
    for (;;) {
        char data[READ_BYTES];
        const ssize_t n = puller_call_read(&call, data, sizeof(data));

        if (n == 0)
            break;
        if (n == -ECANCELED)
            return fiber_check_cancelled(err);
        if (n > 0 && doc_append(d, opts, data, (size_t)n, err) < 0)
            return err->code;
    }
    if (call.result.err.code) {
        err_copy(err, &call.result.err);
        return err->code;
    }

    d->digest_only = call.result.digest[0] != '\0';
    (void)snprintf(d->digest, sizeof(d->digest), "%s", call.result.digest);
    return 0;
}

int doc_fetch(struct doc *d, const struct doc_opts *opts, struct err *err)
{
    doc_done(d);
    *d = (struct doc){ .data = BUF_INIT(opts->max_bytes), .arena = arena_new(LIMIT_IMAGE_ARENA_BYTES) };

    if (opts->puller) {
        const int r = doc_download(d, opts, err);

        if (r < 0 || d->digest_only)
            return r;
    }
    return fiber_run_on_worker(WORKER_DISK, doc_job_run, &(struct doc_job){ d, opts }, err);
}

void doc_done(struct doc *d)
{
    buf_done(&d->data);
    buf_done(&d->encoded_fields);
    d->arena = arena_unref(d->arena);
}
