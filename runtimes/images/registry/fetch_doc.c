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
#include "base/work.h"
#include "digest.h"
#include "fetch.h"

#define READ_BYTES (16 * KIB)

struct doc_job {
    struct work work;
    struct doc *doc; /* It is NULL after a cancellation. */
    bool is_started;
    struct doc_opts opts; /* The job owns its dir_fd, which is -1 if a puller supplies the data. */

    struct buf data, encoded_fields;
    char digest[DIGEST_TEXT_MAX];
    struct arena *arena;
    struct image_fields fields;
    struct err invalid;
};

/* ---- on the worker ---- */

static int doc_job_append(struct doc_job *job, const void *data, size_t len, struct err *err)
{
    if (buf_receive(&job->data, data, len) < 0)
        return err_set(err, -E2BIG, "%s is larger than %zu bytes", job->opts.source, job->opts.max_bytes);
    return 0;
}

static int doc_job_read_file(struct doc_job *job, struct err *err)
{
    AUTO(close) int fd = -1;
    int r = path_open_beneath(job->opts.dir_fd, job->opts.source, O_RDONLY | O_NONBLOCK, 0, &fd, err);

    while (r == 0) {
        char data[READ_BYTES];
        const ssize_t n = read(fd, data, sizeof(data));

        if (n < 0)
            return err_errno(err, errno, "read %s", job->opts.source);
        if (n == 0)
            break;
        r = doc_job_append(job, data, (size_t)n, err);
    }
    return r;
}

static int doc_job_run(void *request, struct err *err)
{
    struct doc_job *job = request;
    const struct doc_opts *opts = &job->opts;

    if (opts->dir_fd >= 0) {
        if (doc_job_read_file(job, err) < 0)
            return err->code;
    }

    digest_of(opts->digest, buf_str(&job->data), job->data.len, job->digest);
    if (opts->digest && !str_eq(opts->digest, job->digest))
        return err_set(err, -EBADMSG, "unexpected digest %s, expected %s", job->digest, opts->digest);
    if (opts->kind == FIELDS_NONE)
        return 0;

    const int r = fields_read(&opts->reader, opts->kind, job->digest, &job->data, job->arena, &job->fields,
                              &job->encoded_fields, &job->invalid);
    if (r == -ETIMEDOUT)
        return err_set(err, -ETIME, "%s", job->invalid.msg);
    if (r < 0) /* A missing program must not look like a missing image. */
        return err_set(err, r == -ENOENT ? -EIO : r, "%s", job->invalid.msg);
    return 0;
}

/* ---- on the loop ---- */

static void doc_job_release(struct doc_job *job)
{
    cleanup_close(&job->opts.dir_fd);
    buf_done(&job->data);
    buf_done(&job->encoded_fields);
    job->arena = arena_unref(job->arena);
}

static void doc_job_on_done(void *user, const struct err *err)
{
    struct doc_job *job = user;
    struct doc *d = job->doc;

    if (d) {
        d->job = NULL;
        d->data = TAKE(job->data, (struct buf)BUF_INIT(0));
        d->encoded_fields = TAKE(job->encoded_fields, (struct buf)BUF_INIT(0));
        d->arena = TAKE_PTR(job->arena);
        d->fields = job->fields;
        d->invalid = job->invalid;
        memcpy(d->digest, job->digest, sizeof(d->digest));
        d->on_done(d, err);
    }
    doc_job_release(job);
}

static void doc_job_start(struct doc_job *job)
{
    job->is_started = true;
    work_start(&job->work, job->opts.loop, WORKER_DISK, doc_job_run, doc_job_on_done, job);
}

static struct doc_job *doc_job_new(struct doc *d, const struct doc_opts *opts, int dir_fd)
{
    struct doc_job *job = work_new(sizeof(*job));
    struct arena *strings = job->work.arena;

    job->doc = d;
    job->opts = *opts;
    job->opts.dir_fd = dir_fd;
    job->opts.source = arena_strdup(strings, opts->source);
    job->opts.digest = arena_strdup(strings, opts->digest);
    job->opts.reader.root = arena_strdup(strings, opts->reader.root);
    job->opts.reader.program = arena_strdup(strings, opts->reader.program);
    job->arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    buf_init(&job->data, opts->max_bytes);
    return job;
}

static void doc_on_content(struct puller_call *call)
{
    struct doc *d = container_of(call, struct doc, call);
    struct err err = ERR_INIT;
    char data[READ_BYTES];

    const ssize_t n = puller_call_read(call, data, sizeof(data));
    if (n < 0)
        return;
    if (n == 0)
        err = call->result.err;
    else if (doc_job_append(d->job, data, (size_t)n, &err) == 0)
        return;
    puller_call_cancel(call);

    if (err.code) {
        d->on_done(d, &err);
    } else if (call->result.digest[0]) {
        d->digest_only = true;
        (void)snprintf(d->digest, sizeof(d->digest), "%s", call->result.digest);
        d->on_done(d, NULL);
    } else {
        doc_job_start(d->job);
    }
}

int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err)
{
    struct puller_command command = {
        .type = opts->digest_only ? PULLER_GET_DIGEST : PULLER_GET_DOCUMENT,
        .max_bytes = opts->max_bytes,
    };

    doc_done(d);
    *d = (struct doc){ .on_done = on_done, .wanted = xstrdup(opts->digest) };
    if (opts->puller) {
        d->job = doc_job_new(d, opts, -1);
        (void)snprintf(command.path, sizeof(command.path), "%s", opts->source);
        puller_call_start(&d->call, opts->puller, &command, doc_on_content);
        return 0;
    }

    const int dir_fd = fcntl(opts->dir_fd, F_DUPFD_CLOEXEC, 3);
    if (dir_fd < 0)
        return err_errno(err, errno, "dup");
    d->job = doc_job_new(d, opts, dir_fd);
    doc_job_start(d->job);
    return 0;
}

void doc_done(struct doc *d)
{
    struct doc_job *job = TAKE_PTR(d->job);

    puller_call_cancel(&d->call);
    if (job && job->is_started) {
        job->doc = NULL;
    } else if (job) {
        doc_job_release(job);
        (void)arena_unref(job->work.arena); /* The job is in that arena. */
    }
    buf_done(&d->data);
    buf_done(&d->encoded_fields);
    d->arena = arena_unref(d->arena);
    free(TAKE_PTR(d->wanted));
}
