/* SPDX-License-Identifier: Apache-2.0 */
#include "fetch_ingest.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/worker.h"
#include "digest.h"
#include "unpack/budget.h"

#define CHUNK       DOWNLOAD_CHUNK_BYTES
#define PIPE_CHUNKS 4
#define JOB_CHUNKS  8 /* A job takes at most this many chunks, so that the window keeps moving. */

struct ingest_chunk {
    char *data;
    size_t len;
};

/* These offsets are always in order: begin <= hashed, sent <= bytes. */
struct ingest {
    struct ingest_opts opts; /* It has no strings. */
    char *path, *digest;
    int fd;
    struct download_account account;
    struct ingest_chunk chunks[DOWNLOAD_MAX_CHUNKS]; /* This is a ring. */
    uint64_t begin, reserved_end;                    /* The window begins at the start of a chunk. */
    uint64_t bytes, hashed, sent;
    struct loop_defer advance;
    struct loop_fd pipe;
    bool pipe_is_full, reader_is_gone, finishing, ended, verified, freed;
    struct err err;

    /* While it is working, the job owns these fields and reads the chunks from hashed to job_end. */
    bool working;
    struct worker_job job;
    uint64_t job_end;
    struct digest_state *hash;
    struct disk_budget disk;
    struct err job_err;
};

static uint64_t ingest_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static struct ingest_chunk *ingest_chunk_at(struct ingest *in, uint64_t offset)
{
    return &in->chunks[offset / CHUNK % DOWNLOAD_MAX_CHUNKS];
}

/* Returns the bytes from the offset to the end of its chunk, or to end. */
static struct iovec ingest_span(struct ingest *in, uint64_t offset, uint64_t end)
{
    const size_t skip = (size_t)(offset % CHUNK);
    return (struct iovec){ ingest_chunk_at(in, offset)->data + skip, (size_t)ingest_min(CHUNK - skip, end - offset) };
}

static void ingest_drop_chunk(struct ingest *in, struct ingest_chunk *c)
{
    download_chunk_put(&in->account, c->data);
    *c = (struct ingest_chunk){ .data = NULL };
}

static size_t ingest_chunks_up_to(const struct ingest *in, uint64_t end)
{
    return end > in->begin ? (size_t)((end - in->begin + CHUNK - 1) / CHUNK) : 0;
}

/* ---- the consumers ---- */

static void ingest_destroy(struct ingest *in)
{
    cleanup_close(&in->fd);
    for (size_t i = 0; i < ARRAY_LEN(in->chunks); i++)
        ingest_drop_chunk(in, &in->chunks[i]);
    download_account_close(&in->account);
    (void)digest_free(in->hash);
    free(in->path);
    free(in->digest);
    free(in);
}

static void ingest_run_job(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);
    for (uint64_t offset = in->hashed; offset < in->job_end;) {
        const struct iovec span = ingest_span(in, offset, in->job_end);
        if (in->path) {
            if (disk_budget_take(&in->disk, span.iov_len, &in->job_err) < 0)
                return;
            if (file_write_all(in->fd, span.iov_base, span.iov_len, &in->job_err) < 0)
                return;
        }
        digest_add(in->hash, span.iov_base, span.iov_len);
        offset += span.iov_len;
    }
}

static void ingest_advance(struct ingest *in);

static void ingest_job_done(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);
    in->working = false;
    in->hashed = in->job_end;
    if (in->job_err.code == -ENOSPC || in->job_err.code == -EDQUOT)
        (void)err_set(&in->err, in->job_err.code, "no space left for the image on the disk of %s: %s", in->path,
                      in->job_err.msg);
    else if (in->job_err.code)
        err_copy(&in->err, &in->job_err);
    if (in->freed)
        ingest_destroy(in);
    else
        ingest_advance(in);
}

static void ingest_write_pipe(struct ingest *in, uint64_t end)
{
    struct iovec spans[PIPE_CHUNKS + 1];
    int count = 0;
    for (uint64_t offset = in->sent; offset < end && count < (int)ARRAY_LEN(spans); offset += spans[count++].iov_len)
        spans[count] = ingest_span(in, offset, end);
    const ssize_t n = writev(in->fd, spans, count);
    if (n >= 0)
        in->sent += (uint64_t)n;
    else if (errno == EPIPE)
        in->reader_is_gone = true;
    else if (errno != EAGAIN && errno != EINTR)
        (void)err_errno(&in->err, errno, "write to the unpacker");
}

static void ingest_send(struct ingest *in, uint64_t end, bool writable)
{
    const bool can_write = writable || !in->pipe_is_full;
    if (!in->path && !in->reader_is_gone && in->sent < end && can_write)
        ingest_write_pipe(in, end);
    if (in->path || in->reader_is_gone)
        in->sent = end;
    const bool full = in->sent < end;
    if (full != in->pipe_is_full) {
        const int rc = loop_fd_start(&in->pipe, in->fd, full ? LOOP_WRITE : 0);
        if (rc < 0)
            (void)err_errno(&in->err, -rc, "wait for the unpacker");
    }
    in->pipe_is_full = full;
}

static void ingest_end(struct ingest *in)
{
    struct err err = in->err;
    char actual[DIGEST_TEXT_MAX];
    digest_text(in->hash, actual);
    if (!err.code && in->opts.size_bytes >= 0 && in->bytes != (uint64_t)in->opts.size_bytes)
        (void)err_set(&err, -EBADMSG, "%s: %llu bytes received instead of %lld", str_or(in->digest, "content"),
                      (unsigned long long)in->bytes, (long long)in->opts.size_bytes);
    if (!err.code && in->digest && !str_eq(actual, in->digest))
        (void)err_set(&err, -EBADMSG, "unexpected digest %s, expected %s", actual, in->digest);
    in->ended = true;
    in->verified = !err.code;
    loop_fd_stop(&in->pipe);
    cleanup_close(&in->fd);
    in->opts.on_finish(in->opts.user, err.code ? &err : NULL);
}

/* Returns whether the window has moved. */
static bool ingest_release(struct ingest *in)
{
    const uint64_t before = in->begin;
    for (; in->begin + CHUNK <= ingest_min(in->hashed, in->sent); in->begin += CHUNK)
        ingest_drop_chunk(in, ingest_chunk_at(in, in->begin));
    download_account_shrink(&in->account, ingest_chunks_up_to(in, in->reserved_end));
    return in->begin > before;
}

/* Only whole chunks are passed on until the end, which saves wakeups. */
static void ingest_step(struct ingest *in, bool writable)
{
    const uint64_t end = in->finishing ? in->bytes : in->bytes / CHUNK * CHUNK;
    if (in->ended)
        return;
    if (!in->err.code && !in->working && in->hashed < end) {
        in->working = true;
        in->job_end = ingest_min(end, in->hashed + JOB_CHUNKS * CHUNK);
        worker_submit(in->opts.loop, WORKER_DISK, &in->job, ingest_run_job, ingest_job_done);
    }
    ingest_send(in, in->err.code ? in->sent : end, writable);
    const bool moved = ingest_release(in);
    const bool has_sent_all = in->finishing && in->sent == in->bytes;
    if (!in->working && (in->err.code || has_sent_all))
        ingest_end(in);
    else if (moved && !in->finishing)
        in->opts.on_space(in->opts.user);
}

static void ingest_advance(struct ingest *in)
{
    ingest_step(in, false);
}

static void ingest_on_defer(struct loop_defer *d)
{
    ingest_advance(container_of(d, struct ingest, advance));
}

static void ingest_on_writable(struct loop_fd *f, int events)
{
    (void)events;
    ingest_step(container_of(f, struct ingest, pipe), true);
}

/* ---- the writers ---- */

int ingest_new(const struct ingest_opts *opts, struct ingest **ret, struct err *err)
{
    int fd = opts->sink_fd;
    if (opts->path) {
        effect("ingest.create");
        fd = open(opts->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
            return err_errno(err, errno, "create %s", opts->path);
    } else {
        (void)fcntl(fd, F_SETPIPE_SZ, (int)(PIPE_CHUNKS * CHUNK)); /* A smaller pipe is only slower. */
    }
    struct ingest *in = NEW(struct ingest);
    in->opts = *opts;
    in->path = xstrdup(TAKE_PTR(in->opts.path));
    in->digest = xstrdup(TAKE_PTR(in->opts.digest));
    in->fd = fd;
    in->disk = (struct disk_budget){ .fd = fd, .min_free_bytes = opts->min_free_bytes };
    in->hash = digest_new(in->digest);
    download_account_open(&in->account, opts->budget);
    loop_defer_init(&in->advance, opts->loop, "image blob", ingest_on_defer);
    loop_fd_init(&in->pipe, opts->loop, "image pipe", ingest_on_writable);
    *ret = in;
    return 0;
}

struct ingest *ingest_free(struct ingest *in)
{
    if (!in)
        return NULL;
    loop_defer_stop(&in->advance);
    loop_fd_stop(&in->pipe);
    if (!in->path) /* The job does not use the pipe, so its reader need not wait for the job. */
        cleanup_close(&in->fd);
    else if (!in->verified)
        (void)unlink(in->path);
    in->freed = true;
    if (!in->working)
        ingest_destroy(in);
    return NULL;
}

int ingest_put(struct ingest *in, uint64_t offset, const void *data, size_t len, struct err *err)
{
    const uint64_t max = in->opts.size_bytes >= 0 ? (uint64_t)in->opts.size_bytes : in->opts.max_bytes;
    const uint64_t end = offset + len, before = in->bytes;
    if (end > max)
        return err_set(err, -EBADMSG, "%s: more than %llu bytes received%s", str_or(in->digest, "content"),
                       (unsigned long long)max, in->opts.size_bytes < 0 ? " (images.maxLayerSize)" : "");
    if (ingest_chunks_up_to(in, end) > in->account.chunks)
        return INGEST_FULL;
    for (const char *from = data; offset < end;) {
        struct ingest_chunk *c = ingest_chunk_at(in, offset);
        if (!c->data)
            c->data = download_chunk_get(&in->account);
        const struct iovec span = ingest_span(in, offset, end);
        memcpy(span.iov_base, from, span.iov_len);
        c->len += span.iov_len;
        from += span.iov_len;
        offset += span.iov_len;
    }
    const uint64_t window_end = in->begin + in->account.chunks * CHUNK;
    while (in->bytes < window_end && ingest_chunk_at(in, in->bytes)->len > in->bytes % CHUNK)
        in->bytes += ingest_chunk_at(in, in->bytes)->len - in->bytes % CHUNK;
    if (in->bytes / CHUNK > before / CHUNK)
        loop_defer_start(&in->advance);
    return INGEST_TAKEN;
}

bool ingest_reserve(struct ingest *in, uint64_t end)
{
    if (!download_account_grow(&in->account, ingest_chunks_up_to(in, end)))
        return false;
    in->reserved_end = end > in->reserved_end ? end : in->reserved_end;
    return true;
}

void ingest_rewind(struct ingest *in)
{
    for (size_t i = ingest_chunks_up_to(in, in->bytes); i < in->account.chunks; i++)
        ingest_drop_chunk(in, ingest_chunk_at(in, in->begin + i * CHUNK));
    in->reserved_end = ingest_min(in->reserved_end, in->bytes);
    download_account_shrink(&in->account, ingest_chunks_up_to(in, in->reserved_end));
}

uint64_t ingest_bytes(const struct ingest *in)
{
    return in->bytes;
}

bool ingest_has_backlog(const struct ingest *in)
{
    return in->bytes - in->begin > DOWNLOAD_MIN_CHUNKS / 2 * CHUNK;
}

void ingest_finish(struct ingest *in)
{
    in->finishing = true;
    loop_defer_start(&in->advance);
}
