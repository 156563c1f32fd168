/* SPDX-License-Identifier: Apache-2.0 */
/* fetch.c - feeds the sources of a blob to an ingest, one after the other. */
#include "fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "discard/discard.h"
#include "fetch_ingest.h"
#include "partial/partial.h"

enum fetch_source { FETCH_DIRECTORY, FETCH_CONTENT_STORE, FETCH_PARTIAL, FETCH_PULLER };

enum { FETCH_INCOMPLETE = 1 }; /* The next source continues. */

struct fetch {
    const struct fetch_opts *opts;
    struct fetch_result *result;
    struct fiber *fiber;

    struct ingest *ingest;
    bool needs_space, has_ended;
    struct err ingest_err;

    enum fetch_source first_sender; /* Wrong content is blamed on the source of the first bytes. */
    size_t host;                    /* of the last call */
    bool has_tried_all_hosts;
};

/* ---- the ingest ---- */

static void fetch_on_space(void *user)
{
    struct fetch *f = user;

    if (f->needs_space)
        fiber_wake(f->fiber);
}

static void fetch_on_ingest_end(void *user, const struct err *err)
{
    struct fetch *f = user;

    if (err)
        f->ingest_err = *err;
    f->has_ended = true;
    fiber_wake(f->fiber);
}

/* Fails if the ingest has failed or the fiber is cancelled. No source can help then. */
static int fetch_check(const struct fetch *f, struct err *err)
{
    if (!f->ingest_err.code)
        return fiber_check_cancelled(err);
    err_copy(err, &f->ingest_err);
    return f->ingest_err.code;
}

static int fetch_wait_for_space(struct fetch *f, struct err *err)
{
    int r = fetch_check(f, err);

    f->needs_space = true;
    while (r == 0 && ingest_space(f->ingest).iov_len == 0) {
        (void)fiber_wait();
        r = fetch_check(f, err);
    }
    f->needs_space = false;
    return r;
}

static int fetch_commit(struct fetch *f, size_t len, struct err *err)
{
    const int r = ingest_commit(f->ingest, len, err);

    if (r == 0 && f->opts->on_progress)
        f->opts->on_progress(f->opts->user, ingest_bytes(f->ingest));
    return r;
}

static void fetch_set_source(struct fetch *f, enum fetch_source source)
{
    if (ingest_bytes(f->ingest) == 0)
        f->first_sender = source;
}

static struct puller_command fetch_blame_command(const struct fetch *f, uint32_t host, const struct err *err)
{
    struct puller_command command = { .type = PULLER_BLAME, .host = host, .code = err->code };

    (void)snprintf(command.path, sizeof(command.path), "%s", f->opts->source);
    (void)snprintf(command.text, sizeof(command.text), "%s", err->msg);
    return command;
}

/* ---- files ---- */

struct file_source {
    int dir_fd; /* The path cannot leave this directory. AT_FDCWD means that the path is trusted. */
    const char *path;
    int64_t size_bytes; /* A file of another size is -EBADMSG. It is negative if it is not known. */
    int fd;
    struct iovec space;
};

static int file_source_open(struct file_source *s, struct err *err)
{
    const int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY;
    struct stat st;

    if (s->dir_fd == AT_FDCWD)
        s->fd = open(s->path, flags | O_CLOEXEC);
    else if (path_open_beneath(s->dir_fd, s->path, flags, 0, &s->fd, err) < 0)
        return err->code;
    if (s->fd < 0 || fstat(s->fd, &st) < 0)
        return err_errno(err, errno, "open %s", s->path);
    if (!S_ISREG(st.st_mode))
        return err_set(err, -EINVAL, "%s is not a regular file", s->path);
    if (s->size_bytes >= 0 && st.st_size != s->size_bytes)
        return err_set(err, -EBADMSG, "%s: the file has %lld bytes instead of %lld", s->path, (long long)st.st_size,
                       (long long)s->size_bytes);
    return 0;
}

/* Returns the number of bytes. It reads only one chunk, so that the ingest's consumers can work meanwhile. */
static int file_source_read(void *job, struct err *err)
{
    struct file_source *s = job;
    const size_t len = s->space.iov_len < INGEST_CHUNK_BYTES ? s->space.iov_len : INGEST_CHUNK_BYTES;

    if (s->fd < 0) {
        if (file_source_open(s, err) < 0)
            return err->code;
    }

    const ssize_t n = read(s->fd, s->space.iov_base, len);
    return n < 0 ? err_errno(err, errno, "read %s", s->path) : (int)n;
}

static int fetch_copy_file(struct fetch *f, struct file_source *s, struct err *err)
{
    for (;;) {
        int r = fetch_wait_for_space(f, err);
        if (r < 0)
            return r;

        s->space = ingest_space(f->ingest);
        r = fiber_run_on_worker(WORKER_DISK, file_source_read, s, err);
        if (r <= 0)
            return r;

        r = fetch_commit(f, (size_t)r, err);
        if (r < 0)
            return r;
    }
}

static int fetch_from_file(struct fetch *f, enum fetch_source source, const char *path, struct err *err)
{
    struct file_source file = {
        .dir_fd = source == FETCH_DIRECTORY ? f->opts->dir_fd : AT_FDCWD,
        .path = path,
        .size_bytes = source == FETCH_PARTIAL ? -1 : f->opts->size_bytes,
        .fd = -1,
    };

    fetch_set_source(f, source);
    const int r = fetch_copy_file(f, &file, err);
    close_on_worker(fiber_loop(), file.fd);
    return r;
}

/* Returns 0, FETCH_INCOMPLETE or an error. */
static int fetch_from_content_store(struct fetch *f, struct err *err)
{
    const struct fetch_opts *opts = f->opts;
    const char *directory = puller_content_dir(opts->puller);

    if (!directory || opts->path || opts->first_source > 0 || digest_check(opts->digest, NULL) < 0)
        return FETCH_INCOMPLETE;

    AUTO(free) char *path = xasprintf("%s/blobs/%.6s/%s", directory, opts->digest, digest_hex(opts->digest));
    const int r = fetch_from_file(f, FETCH_CONTENT_STORE, path, err);
    if (fetch_check(f, err) < 0)
        return err->code;
    if (r == 0 || (r == -EBADMSG && ingest_bytes(f->ingest) > 0))
        return r;

    if (r != -ENOENT) {
        const struct puller_command command = fetch_blame_command(f, PULLER_HOST_IS_A_FILE, err);

        puller_blame(opts->puller, &command);
    }
    err_clear(err);
    return FETCH_INCOMPLETE;
}

struct partial_opening {
    struct partial_opts opts;
    struct partial *partial;
};

static int partial_opening_run(void *job, struct err *err)
{
    struct partial_opening *o = job;

    (void)err;
    o->partial = partial_open(&o->opts);
    return 0;
}

/* The file is only a help, so its errors are ignored. It also gets the bytes of the next source. */
static void fetch_from_partial(struct fetch *f)
{
    struct partial_opening opening = {
        .opts = {
            .path = f->opts->partial_path,
            .size_bytes = (uint64_t)f->opts->size_bytes,
            .min_free_bytes = f->opts->min_free_bytes,
            /* After wrong content, the file starts again, even if it could not be removed. */
            .starts_empty = f->opts->first_source > 0,
        },
    };
    struct err ignored = ERR_INIT;

    if (!f->opts->partial_path || ingest_bytes(f->ingest) > 0)
        return;
    (void)fiber_run_on_worker(WORKER_DISK, partial_opening_run, &opening, &ignored);
    if (!opening.partial)
        return;

    f->result->has_partial = true;
    ingest_keep_in(f->ingest, opening.partial);
    if (partial_bytes(opening.partial) > 0)
        (void)fetch_from_file(f, FETCH_PARTIAL, f->opts->partial_path, &ignored);
}

/* ---- the puller ---- */

static int fetch_copy_call(struct fetch *f, struct puller_call *call, struct err *err)
{
    for (;;) {
        if (ingest_space(f->ingest).iov_len == 0)
            puller_call_pause(call);
        const int r = fetch_wait_for_space(f, err);
        if (r < 0)
            return r;

        const struct iovec space = ingest_space(f->ingest);
        const ssize_t n = puller_call_read(call, space.iov_base, space.iov_len);
        if (n == 0)
            return 0;
        if (n > 0 && fetch_commit(f, (size_t)n, err) < 0)
            return err->code;
    }
}

/* Returns 0, an error, or FETCH_INCOMPLETE if the process has hung and a new one can continue. */
static int fetch_from_puller(struct fetch *f, struct err *err)
{
    const struct fetch_opts *opts = f->opts;
    AUTO(puller_call_done) struct puller_call call = { .puller = NULL };
    struct puller_command command = {
        .type = PULLER_GET_BLOB,
        .host = opts->first_source > 0 ? (uint32_t)(opts->first_source - 1) : 0,
        .offset = ingest_bytes(f->ingest),
        .size_bytes = opts->size_bytes,
        .max_bytes = opts->max_bytes,
    };

    int r = fetch_check(f, err);
    if (r < 0 || (command.size_bytes > 0 && command.offset == (uint64_t)command.size_bytes))
        return r;

    (void)snprintf(command.path, sizeof(command.path), "%s", opts->source);
    fetch_set_source(f, FETCH_PULLER);
    puller_call_start(&call, opts->puller, &command);
    r = fetch_copy_call(f, &call, err);
    f->host = call.result.host;
    if (r < 0 || !call.result.err.code)
        return r;
    if (call.result.err.code == -ETIME)
        return FETCH_INCOMPLETE;

    f->has_tried_all_hosts = !call.result.has_wrong_content;
    err_copy(err, &call.result.err);
    return err->code;
}

/* ---- the steps ---- */

static int fetch_from_sources(struct fetch *f, struct err *err)
{
    if (!f->opts->puller)
        return fetch_from_file(f, FETCH_DIRECTORY, f->opts->source, err);

    int r = fetch_from_content_store(f, err);
    if (r == FETCH_INCOMPLETE)
        fetch_from_partial(f);
    while (r == FETCH_INCOMPLETE)
        r = fetch_from_puller(f, err);
    return r;
}

/* After a source has failed too, the ingest first writes what it has, so that a later pull can resume. */
static int fetch_and_verify(struct fetch *f, struct err *err)
{
    const int r = fetch_from_sources(f, err);

    ingest_finish(f->ingest, r < 0 ? err : NULL);
    while (!f->has_ended && !fiber_is_cancelled())
        (void)fiber_wait();
    return fetch_check(f, err);
}

/* Sets next_source, or else replaces the message in err with the failures of all sources. The code stays, because the
 * caller must know that its bytes are wrong. */
static void fetch_blame_first_sender(struct fetch *f, struct err *err)
{
    const uint32_t host = f->first_sender == FETCH_PULLER ? (uint32_t)f->host : PULLER_HOST_IS_A_FILE;
    const struct puller_command command = fetch_blame_command(f, host, err);
    AUTO(puller_call_done) struct puller_call call = { .puller = NULL };
    ssize_t n = -EAGAIN;
    char nothing;

    if (f->first_sender == FETCH_PARTIAL) {
        f->result->next_source = 1;
        return;
    }

    puller_call_start(&call, f->opts->puller, &command);
    while (n == -EAGAIN)
        n = puller_call_read(&call, &nothing, 1);
    if (n == -ECANCELED)
        (void)fiber_check_cancelled(err);
    else if (call.result.err.code)
        (void)err_set(err, -EBADMSG, "%s", call.result.err.msg);
    else
        f->result->next_source = call.result.host + 1;
}

int blob_fetch(const struct fetch_opts *opts, struct fetch_result *result, struct err *err)
{
    struct fetch f = { .opts = opts, .result = result, .fiber = fiber_current() };
    const struct ingest_opts ingest = {
        .loop = fiber_loop(),
        .path = opts->path,
        .sink_fd = opts->sink_fd,
        .digest = opts->digest,
        .size_bytes = opts->size_bytes,
        .max_bytes = opts->max_bytes,
        .min_free_bytes = opts->min_free_bytes,
        .on_space = fetch_on_space,
        .on_finish = fetch_on_ingest_end,
        .user = &f,
    };

    *result = (struct fetch_result){ .next_source = 0 };
    f.ingest = ingest_new(&ingest);
    const int r = fetch_and_verify(&f, err);
    f.ingest = ingest_free(f.ingest);
    if (r != -EBADMSG || !opts->puller || f.has_tried_all_hosts)
        return r;

    /* If a later source has sent the wrong part, it gets a try of its own when the first one is out. */
    fetch_blame_first_sender(&f, err);
    return err->code;
}
