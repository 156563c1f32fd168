/* SPDX-License-Identifier: Apache-2.0 */
#include "fetch_ingest.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/worker.h"
#include "digest.h"
#include "partial/partial.h"
#include "unpack/budget.h"
#include "wire/pipe_lend.h"

#define CHUNK      INGEST_CHUNK_BYTES
#define PIPE_BYTES (4 * CHUNK) /* The pipe refers to the ring, so these bytes stay in both. */
#define JOB_BYTES  (4 * CHUNK) /* A job takes no more, so that the ring keeps moving. */

/* These offsets are always in order: begin <= hashed, sent <= bytes. */
struct ingest {
    struct ingest_opts opts; /* It has no strings. */
    char *path, *digest;
    int pipe_fd;
    char *ring;
    uint64_t begin, hashed, sent, bytes;
    struct loop_defer advance;
    struct loop_fd pipe;
    bool pipe_is_full, reader_is_gone, finishing, ended, freed;
    struct err err, source_err;

    /* The first bytes of a new download decide whether the others are kept. */
    bool is_probing, stops_keeping;
    bool ring_was_full; /* after the last bytes */
    int64_t first_bytes_ms, last_bytes_ms, network_ms;

    /* While it is working, the job owns these fields and reads the ring from hashed to job_end. */
    bool working;
    struct worker_job job;
    uint64_t job_end;
    bool job_keeps;
    int file_fd;
    bool has_created_file, keeps_file, keeps_partial;
    struct digest_state *hash;
    struct disk_budget disk;
    struct partial *partial;
    struct err job_err;
};

static uint64_t ingest_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns the bytes from the offset to end, or to the end of the ring. */
static struct iovec ingest_span(const struct ingest *in, uint64_t offset, uint64_t end)
{
    const size_t skip = (size_t)(offset % INGEST_RING_BYTES);

    return (struct iovec){ in->ring + skip, (size_t)ingest_min(INGEST_RING_BYTES - skip, end - offset) };
}

/* ---- the consumers ---- */

static void ingest_destroy(struct ingest *in)
{
    (void)munmap(in->ring, INGEST_RING_BYTES);
    (void)digest_free(in->hash);
    free(in->path);
    free(in->digest);
    free(in);
}

static int ingest_create_file(struct ingest *in)
{
    if (!in->path || in->has_created_file)
        return 0;

    effect("ingest.create");
    in->file_fd = open(in->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (in->file_fd < 0)
        return err_errno(&in->job_err, errno, "create %s", in->path);
    in->has_created_file = true;
    in->disk.fd = in->file_fd;
    return 0;
}

static bool ingest_has_open_files(const struct ingest *in)
{
    return in->partial || in->file_fd >= 0;
}

static void ingest_run_close(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);

    if (in->keeps_file) /* An empty blob has no file yet. */
        (void)ingest_create_file(in);
    else if (in->has_created_file)
        (void)unlink(in->path);
    cleanup_close(&in->file_fd);
    in->partial = partial_close(in->partial, in->keeps_partial);
}

static void ingest_on_closed(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);

    in->working = false;
    cleanup_close(&in->pipe_fd);
    if (!in->err.code)
        in->err = in->job_err;
    const struct err err = in->err;
    if (in->freed)
        ingest_destroy(in);
    else
        in->opts.on_finish(in->opts.user, err.code ? &err : NULL);
}

static void ingest_close_files(struct ingest *in)
{
    in->working = true;
    worker_submit(in->opts.loop, WORKER_DISK, &in->job, ingest_run_close, ingest_on_closed);
}

/* The owner has freed it, and no job is running. */
static void ingest_abandon(struct ingest *in)
{
    if (ingest_has_open_files(in))
        ingest_close_files(in);
    else
        ingest_destroy(in);
}

static void ingest_run_job(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);

    if (ingest_create_file(in) < 0)
        return;
    for (uint64_t offset = in->hashed; offset < in->job_end;) {
        const struct iovec span = ingest_span(in, offset, in->job_end);

        if (in->path) {
            if (disk_budget_take(&in->disk, span.iov_len, &in->job_err) < 0)
                return;
            if (file_write_all(in->file_fd, span.iov_base, span.iov_len, &in->job_err) < 0)
                return;
        }
        digest_add(in->hash, span.iov_base, span.iov_len);
        if (in->job_keeps)
            partial_write(in->partial, offset, span.iov_base, span.iov_len);
        offset += span.iov_len;
    }
}

static void ingest_step(struct ingest *in, bool writable);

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
        ingest_abandon(in);
    else
        ingest_step(in, false);
}

static void ingest_write_pipe(struct ingest *in, uint64_t end)
{
    const struct iovec first = ingest_span(in, in->sent, end);
    const struct iovec spans[] = { first, ingest_span(in, in->sent + first.iov_len, end) };
    const ssize_t n = pipe_lend(in->pipe_fd, spans, ARRAY_LEN(spans));

    if (n >= 0)
        in->sent += (uint64_t)n;
    else if (errno == EPIPE)
        in->reader_is_gone = true;
    else if (errno != EAGAIN && errno != EINTR)
        (void)err_errno(&in->err, errno, "write to the unpacker");
}

static bool ingest_has_reader(const struct ingest *in)
{
    return !in->path && !in->reader_is_gone;
}

static void ingest_send(struct ingest *in, uint64_t end, bool writable)
{
    const bool can_write = writable || !in->pipe_is_full;

    if (ingest_has_reader(in) && in->sent < end && can_write)
        ingest_write_pipe(in, end);
    if (!ingest_has_reader(in))
        in->sent = end;

    const bool full = in->sent < end;
    if (full != in->pipe_is_full) {
        const int rc = loop_fd_start(&in->pipe, in->pipe_fd, full ? LOOP_WRITE : 0);

        if (rc < 0)
            (void)err_errno(&in->err, -rc, "wait for the unpacker");
    }
    in->pipe_is_full = full;
}

static void ingest_end(struct ingest *in)
{
    struct err err = in->err.code ? in->err : in->source_err;
    char actual[DIGEST_TEXT_MAX];

    digest_text(in->hash, actual);
    if (!err.code && in->opts.size_bytes >= 0 && in->bytes != (uint64_t)in->opts.size_bytes)
        (void)err_set(&err, -EBADMSG, "%s: %llu bytes received instead of %lld", str_or(in->digest, "content"),
                      (unsigned long long)in->bytes, (long long)in->opts.size_bytes);
    if (!err.code && in->digest && !str_eq(actual, in->digest))
        (void)err_set(&err, -EBADMSG, "unexpected digest %s, expected %s", actual, in->digest);

    in->ended = true;
    in->err = err;
    in->keeps_file = !err.code;
    in->keeps_partial = err.code != -EBADMSG;
    loop_fd_stop(&in->pipe);
    const bool has_files = in->path || in->partial;

    /* The unpacker would report the early end of its input before the owner knows the cause. */
    if (!err.code || !has_files)
        cleanup_close(&in->pipe_fd);
    if (has_files)
        ingest_close_files(in);
    else
        in->opts.on_finish(in->opts.user, err.code ? &err : NULL);
}

/* Returns whether the ring has more space. */
static bool ingest_release(struct ingest *in)
{
    const uint64_t before = in->begin;
    const uint64_t in_pipe = ingest_has_reader(in) ? ingest_min(in->sent, PIPE_BYTES) : 0;

    in->begin = ingest_min(in->hashed, in->sent - in_pipe);
    return in->begin > before;
}

/* Only whole chunks are passed on until the end, which saves wakeups. */
static void ingest_step(struct ingest *in, bool writable)
{
    const uint64_t end = in->finishing ? in->bytes : in->bytes / CHUNK * CHUNK;
    const bool has_failed = in->err.code || in->source_err.code;

    if (in->ended)
        return;
    if (!in->err.code && !in->working && in->hashed < end) {
        in->working = true;
        in->job_end = ingest_min(end, in->hashed + JOB_BYTES);
        in->job_keeps = in->partial && (!in->stops_keeping || in->hashed < PARTIAL_PROBE_BYTES);
        worker_submit(in->opts.loop, WORKER_DISK, &in->job, ingest_run_job, ingest_job_done);
    }
    ingest_send(in, has_failed ? in->sent : end, writable);

    const bool has_more_space = ingest_release(in);
    const bool has_sent_all = in->finishing && in->sent == in->bytes;
    if (!in->working && (has_failed || in->err.code || has_sent_all))
        ingest_end(in);
    else if (has_more_space && !in->finishing)
        in->opts.on_space(in->opts.user);
}

static void ingest_on_defer(struct loop_defer *d)
{
    ingest_step(container_of(d, struct ingest, advance), false);
}

static void ingest_on_writable(struct loop_fd *f, int events)
{
    (void)events;
    ingest_step(container_of(f, struct ingest, pipe), true);
}

/* ---- the source ---- */

struct ingest *ingest_new(const struct ingest_opts *opts)
{
    if (!opts->path) /* This fails only if it would enlarge the pipe, and a smaller pipe is only slower. */
        (void)fcntl(opts->sink_fd, F_SETPIPE_SZ, (int)PIPE_BYTES);

    struct ingest *in = NEW(struct ingest);
    in->ring = mmap(NULL, INGEST_RING_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (in->ring == MAP_FAILED)
        abort(); /* as in mem.h */
    in->opts = *opts;
    in->path = xstrdup(TAKE_PTR(in->opts.path));
    in->digest = xstrdup(TAKE_PTR(in->opts.digest));
    in->pipe_fd = in->path ? -1 : opts->sink_fd;
    in->file_fd = -1;
    in->keeps_partial = true;
    in->disk = (struct disk_budget){ .fd = -1, .min_free_bytes = opts->min_free_bytes };
    in->hash = digest_new(in->digest);
    loop_defer_init(&in->advance, opts->loop, "image blob", ingest_on_defer);
    loop_fd_init(&in->pipe, opts->loop, "image pipe", ingest_on_writable);
    return in;
}

struct ingest *ingest_free(struct ingest *in)
{
    if (!in)
        return NULL;

    loop_defer_stop(&in->advance);
    loop_fd_stop(&in->pipe);
    cleanup_close(&in->pipe_fd); /* The job does not use the pipe, so its reader need not wait for the job. */
    in->freed = true;
    if (!in->working)
        ingest_abandon(in);
    return NULL;
}

void ingest_keep_in(struct ingest *in, struct partial *partial)
{
    in->partial = partial;
    in->is_probing = partial_bytes(partial) == 0;
}

static void ingest_probe_network(struct ingest *in, bool is_first)
{
    const int64_t now_ms = clock_boot_ms();

    if (is_first)
        in->first_bytes_ms = now_ms;
    else if (!in->ring_was_full)
        in->network_ms += now_ms - in->last_bytes_ms;
    in->last_bytes_ms = now_ms;
    in->ring_was_full = in->bytes == in->begin + INGEST_RING_BYTES;
    if (in->bytes < PARTIAL_PROBE_BYTES)
        return;

    const int64_t elapsed_ms = now_ms - in->first_bytes_ms;
    in->is_probing = false;
    in->stops_keeping = !partial_is_worth_keeping((uint64_t)in->opts.size_bytes, elapsed_ms, in->network_ms);
}

struct iovec ingest_space(const struct ingest *in)
{
    return ingest_span(in, in->bytes, in->begin + INGEST_RING_BYTES);
}

int ingest_commit(struct ingest *in, size_t len, struct err *err)
{
    const uint64_t max = in->opts.size_bytes >= 0 ? (uint64_t)in->opts.size_bytes : in->opts.max_bytes;
    const uint64_t before = in->bytes;

    if (in->bytes + len > max)
        return err_set(err, -EBADMSG, "%s: more than %llu bytes received%s", str_or(in->digest, "content"),
                       (unsigned long long)max, in->opts.size_bytes < 0 ? " (images.maxLayerSize)" : "");
    in->bytes += len;
    if (in->is_probing)
        ingest_probe_network(in, before == 0);
    if (in->bytes / CHUNK > before / CHUNK)
        loop_defer_start(&in->advance);
    return 0;
}

uint64_t ingest_bytes(const struct ingest *in)
{
    return in->bytes;
}

void ingest_finish(struct ingest *in, const struct err *source_err)
{
    if (source_err)
        in->source_err = *source_err;
    in->finishing = true;
    loop_defer_start(&in->advance);
}
